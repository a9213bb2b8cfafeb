import os

import requests
from pydantic import BaseModel

session = requests.Session()


class Choice(BaseModel):
    index: int


class Completion(BaseModel):
    id: str
    choices: list[Choice]


def handle(payload, ctx):
    response = session.post(os.environ["API_URL"], json={"n": payload["n"]})
    return Completion.model_validate(response.json()).id
