from pydantic import BaseModel


def handle(payload, ctx):
    return BaseModel.__name__
