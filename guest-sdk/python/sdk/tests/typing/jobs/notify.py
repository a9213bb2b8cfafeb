"""An async handler, whose payload is a TypedDict."""

from typing import TypedDict

from jobq import Context


class Message(TypedDict):
    to: str


async def handle(message: Message, ctx: Context) -> list[str]:
    return [message["to"]]
