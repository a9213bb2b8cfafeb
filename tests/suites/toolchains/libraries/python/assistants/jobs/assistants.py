"""The SDKs of OpenAI and Anthropic."""

import os
import sys

KEY = os.environ["OPENAI_API_KEY"].removesuffix("-0123456789")

# The script has paused at the line above, so this is what the snapshot has.
WERE_PRELOADED = {"anthropic", "openai"} <= sys.modules.keys()

import anthropic
import openai
from pydantic import BaseModel

QUESTION = [{"role": "user", "content": "Grüße aus 東京 🌸"}]


def handle(payload, ctx):
    return globals()[payload["check"]](payload["servers"]["apis"])


def openai_client(url: str, key: str = KEY) -> openai.OpenAI:
    return openai.OpenAI(api_key=key, base_url=f"{url}/openai")


def openai_chat(url):
    return openai_client(url).chat.completions.create(model="m", messages=QUESTION).choices[0].message.content


def openai_stream(url):
    chunks = openai_client(url).chat.completions.create(model="m", messages=QUESTION, stream=True)
    return [chunk.choices[0].delta.content for chunk in chunks]


async def openai_async(url):
    async with openai.AsyncOpenAI(api_key=KEY, base_url=f"{url}/openai") as client:
        return (await client.embeddings.create(model="m", input="a")).data[0].embedding


def openai_structured(url):
    class City(BaseModel):
        name: str
        population: int

    question = [{"role": "user", "content": '{"name": "Köln", "population": 1087353}'}]
    return openai_client(url).chat.completions.parse(model="m", messages=question, response_format=City).choices[0].message.parsed


def openai_refusal(url):
    try:
        openai_client(url, "sk-wrong").chat.completions.create(model="m", messages=QUESTION)
    except openai.AuthenticationError as error:
        return error.message


def anthropic_client(url: str) -> anthropic.Anthropic:
    return anthropic.Anthropic(api_key=KEY, base_url=f"{url}/anthropic")


def anthropic_message(url):
    return anthropic_client(url).messages.create(model="m", max_tokens=10, messages=QUESTION).content[0].text


def anthropic_stream(url):
    with anthropic_client(url).messages.stream(model="m", max_tokens=10, messages=QUESTION) as stream:
        return [list(stream.text_stream), stream.get_final_message().stop_reason]


def signature_key(_):
    return openai.lib.bedrock._LEGACY_SIGNATURE_KEY.hex()


def snapshot(url):
    """A call imports nothing of the SDK."""
    before = set(sys.modules)
    openai_chat(url)
    imported = [name for name in sys.modules.keys() - before if name.startswith("openai")]
    return [WERE_PRELOADED, imported]
