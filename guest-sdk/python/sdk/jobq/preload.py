"""Imports what the standard library itself imports only when it is first needed, for example by `datetime.strptime`.

Imports run while the component is built. Later, there are no files to import from.
"""

import contextlib
import importlib
import pkgutil
import re
import socket
import sys

# Importing a library such as requests asks for an IPv6 socket. The handle that the C library then keeps would get into the
# component, but isn't valid in an attempt.
HAS_IPV6 = socket.has_ipv6

OLD = re.compile(r"mac_.*|cp(?!125\d|437|850|852|866|9)\d+")

# Needed by built-in functions and methods.
ALWAYS = ["_strptime", "encodings.idna", "ipaddress", "linecache", "locale", "stringprep", "traceback", "unicodedata", "warnings"]

# Needed by functions of a module of the standard library, if it is imported.
LATE = {
    "argparse": ["copy", "gettext", "shutil", "textwrap"],
    "concurrent.futures": ["concurrent.futures.thread"],
    "decimal": ["numbers"],
    "email": ["email.parser", "email.policy"],
    "email.message": ["email.generator", "email.iterators", "email.policy"],
    "email.policy": ["email.generator", "email.headerregistry"],
    "fractions": ["decimal"],
    "functools": ["types", "typing"],
    "gettext": ["copy", "locale", "struct"],
    "gzip": ["zlib"],
    "html": ["html.entities"],
    "http.cookiejar": ["copy", "http.client"],
    "importlib.metadata": ["csv", "email.message", "json", "zipfile"],
    "importlib.resources": ["tempfile", "zipfile"],
    "inspect": ["ast", "dis", "tokenize"],
    "logging": ["pickle"],
    "logging.handlers": ["base64", "email.message", "email.utils", "http.client", "smtplib", "urllib.parse"],
    "pickle": ["_compat_pickle"],
    "platform": ["socket", "struct"],
    "random": ["statistics"],
    "shutil": ["bz2", "lzma", "tarfile", "zipfile", "zlib"],
    "smtplib": ["email.base64mime", "email.generator", "email.message", "hmac"],
    "string": ["re"],
    "tarfile": ["bz2", "gzip", "lzma", "zlib"],
    "tempfile": ["random", "shutil"],
    "tomllib": ["tomllib._parser"],
    "urllib.request": ["email.utils", "fnmatch", "getpass", "http.client", "http.cookiejar", "mimetypes"],
    "uuid": ["hashlib", "random"],
    "weakref": ["atexit", "copy"],
    "xml.dom.minidom": ["xml.dom.expatbuilder", "xml.dom.pulldom"],
    "xml.etree.ElementTree": ["xml.parsers.expat"],
    "xml.sax": ["xml.sax.expatreader", "xml.sax.handler"],
    "zipfile": ["bz2", "lzma", "zlib"],
    "zoneinfo": ["importlib.resources", "zoneinfo._common"],
}


def before_the_handler() -> None:
    socket.has_ipv6 = False


def after_the_handler() -> None:
    socket.has_ipv6 = HAS_IPV6
    for name in ALWAYS:
        load(name)
    for name in codecs():
        load(name)
    for name, late in LATE.items():
        if name in sys.modules:
            for each in late:
                load(each)


def codecs() -> list[str]:
    """The modules of `str.encode` and `bytes.decode`, except those for DOS, old Macs and mainframes, which are large."""
    names = [module.name for module in pkgutil.iter_modules(importlib.import_module("encodings").__path__)]
    return [f"encodings.{name}" for name in names if not OLD.fullmatch(name)]


def load(name: str) -> None:
    # Not all of them exist in WebAssembly.
    with contextlib.suppress(ImportError, LookupError):
        importlib.import_module(name)
