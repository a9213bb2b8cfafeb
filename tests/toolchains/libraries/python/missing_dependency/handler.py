import requests


def handle(payload, ctx):
    return requests.__version__
