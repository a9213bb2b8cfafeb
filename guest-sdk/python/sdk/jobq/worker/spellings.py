"""The ways in which a secret may be written. They are those of the sandbox, in host/sandbox/src/grants/spellings.rs."""

import json
import re
from collections.abc import Iterator
from urllib.parse import unquote

# In bytes. A shorter secret also occurs in ordinary text, so it is only redacted. A shorter line is ignored.
MIN_SECRET_LENGTH = 8

# In bytes. A shorter password or secret isn't redacted.
MIN_PASSWORD_LENGTH = 4

# The punctuation that each common URL encoder leaves unescaped.
_UNESCAPED_IN_URLS = ["", "-_.", "-_.~", "-_.~/", "-_.*", "-_.~!*'()", "-_.~$&+=:@", "-_.~!*'();,/?:@&=+$#"]

# The punctuation that a URL parser leaves unescaped in a password. It includes `%`, so escapes stay as they are.
_UNESCAPED_IN_PASSWORDS = "!$%&'()*+,-._~"

_PRIVATE_KEY = re.compile(r"-----BEGIN [^-]*PRIVATE KEY[^-]*-----(.*?)(?:-----END |\Z)", re.DOTALL)
_PEM_BOUNDARY = re.compile(r"-----(BEGIN|END) .*-----")
_URL = re.compile(r"[A-Za-z][A-Za-z0-9+.:-]*://(?P<authority>[^/?#]*)[^?#]*(\?(?P<query>[^#]*))?")


def of_whole(value: str) -> set[str]:
    """Returns the spellings from which the whole secret, or a line of a private key, can be read."""
    if size_of(value) < MIN_SECRET_LENGTH:
        return set()
    key_lines = [line for key in _PRIVATE_KEY.findall(value) for line in _lines_of(key)]
    wholes = [*_forms_of(value), *key_lines]
    return {*wholes, *(text for whole in wholes for text in _in_json(whole)), *_in_urls(value)}


def to_refuse(value: str) -> set[str]:
    """Returns the spellings of the secret and of its lines, which a step or a follow-up job must not contain."""
    if size_of(value) < MIN_SECRET_LENGTH:
        return set()
    return _of_parts([*_forms_of(value), *_lines_of(value)]).union(_in_urls(value))


def to_redact(value: str) -> set[str]:
    """Returns the spellings of the secret, of its lines, and of its password if it is a URL."""
    if size_of(value) < MIN_PASSWORD_LENGTH:
        return set()
    return _of_parts([*_forms_of(value), *_lines_of(value), *_passwords_of(value)]).union(_in_urls(value))


def _of_parts(parts: list[str]) -> set[str]:
    spellings: set[str] = set()
    for plain in parts:
        # A URL parser converts a host name to lower case.
        lower_case = re.sub("[A-Z]+", lambda letters: letters[0].lower(), plain)
        spellings.update([plain, lower_case, *_in_json(plain)])
    return spellings


def size_of(text: str) -> int:
    return len(_utf8(text))


def _utf8(text: str) -> bytes:
    # A variable that isn't UTF-8 has lone surrogates.
    return text.encode(errors="surrogatepass")


def _lines_of(value: str) -> list[str]:
    lines = [line.strip() for line in value.split("\n")]
    return [line for line in lines if size_of(line) >= MIN_SECRET_LENGTH and not _PEM_BOUNDARY.fullmatch(line)]


def _forms_of(value: str) -> list[str]:
    """Returns the secret as it is and, if it is a URL, as a parser writes it."""
    return [value, *(value.replace(written, _parsed(written)) for written in _written_passwords(value))]


def _passwords_of(value: str) -> list[str]:
    forms = [form for written in _written_passwords(value) for form in (written, unquote(written), _parsed(written))]
    return [password for password in forms if size_of(password) >= MIN_PASSWORD_LENGTH]


def _written_passwords(value: str) -> list[str]:
    url = _URL.match(value.strip())
    if url is None:
        return []
    credentials = url["authority"].rpartition("@")[0]
    written = [credentials.partition(":")[2], *re.findall(r"(?:^|&)password=([^&]*)", url["query"] or "")]
    return [password for password in written if password]


def _parsed(password: str) -> str:
    return "".join(_in_url(byte, _UNESCAPED_IN_PASSWORDS, "X") for byte in _utf8(password))


def _in_json(plain: str) -> Iterator[str]:
    """Yields `plain` as JSON encoders escape it, both once and twice."""
    escaped = _escape(plain)
    for_html = escaped.replace("&", r"\u0026").replace("<", r"\u003c").replace(">", r"\u003e")
    for unicode in [escaped, escaped.replace("/", r"\/"), for_html]:
        for text in [unicode, _in_ascii(unicode, "x"), _in_ascii(unicode, "X")]:
            nested = _escape(text)
            yield from [text, nested, nested.replace("/", r"\/")]


def _escape(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)[1:-1]


def _in_ascii(text: str, digits: str) -> str:
    """`digits` is the format of hexadecimal digits: `x` or `X`."""

    def escape(match: re.Match[str]) -> str:
        utf16 = match[0].encode("utf-16-be", errors="surrogatepass")
        return "".join(f"\\u{int.from_bytes(utf16[at : at + 2]):04{digits}}" for at in range(0, len(utf16), 2))

    return re.sub(r"[^\x00-\x7f]+", escape, text)


def _in_urls(value: str) -> Iterator[str]:
    for unescaped in _UNESCAPED_IN_URLS:
        for digits in "xX":
            text = "".join(_in_url(byte, unescaped, digits) for byte in _utf8(value))
            yield from [text, text.replace("%20", "+")]


def _in_url(byte: int, unescaped: str, digits: str) -> str:
    character = chr(byte)
    is_plain = character.isascii() and (character.isalnum() or character in unescaped)
    return character if is_plain else f"%{byte:02{digits}}"
