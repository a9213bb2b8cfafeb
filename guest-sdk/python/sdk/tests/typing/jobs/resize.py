"""A handler that takes only the payload."""


def handle(width: int) -> str:
    return f"{width}px"
