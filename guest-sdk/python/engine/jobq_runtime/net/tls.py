"""The module `_ssl`, on which the standard library's `ssl` is built.

Nothing is encrypted here. The host does that, over TLS 1.2 or 1.3, and always verifies the server's certificate and
name. A context that asks for anything that the host can't do is refused.
"""

import binascii
import functools
import os
import re
from pathlib import Path

from ..files import archive, overlay
from .tls_errors import *  # noqa: F403 - `ssl` expects the exceptions and their codes here
from .tls_errors import refusal
from .tls_session import BioSession, MemoryBIO, SocketSession  # noqa: F401
from .tls_settings import TlsSettings

# Libraries parse these to decide which API of `ssl` they can use.
OPENSSL_VERSION = "OpenSSL 3.0.0 API (TLS is provided by jobq)"
OPENSSL_VERSION_INFO = _OPENSSL_API_VERSION = (3, 0, 0, 0, 0)
OPENSSL_VERSION_NUMBER = 0x30000000

HAS_ALPN = HAS_ECDH = HAS_SNI = HAS_TLSv1_2 = HAS_TLSv1_3 = True
HAS_NPN = HAS_PHA = HAS_PSK = HAS_SSLv2 = HAS_SSLv3 = HAS_TLSv1 = HAS_TLSv1_1 = False

CERT_NONE, CERT_OPTIONAL, CERT_REQUIRED = range(3)
PROTOCOL_TLS, PROTOCOL_TLSv1, PROTOCOL_TLSv1_1, PROTOCOL_TLSv1_2 = range(2, 6)
PROTOCOL_TLS_CLIENT, PROTOCOL_TLS_SERVER = 16, 17
PROTO_MINIMUM_SUPPORTED, PROTO_MAXIMUM_SUPPORTED = -2, -1
PROTO_SSLv3, PROTO_TLSv1, PROTO_TLSv1_1, PROTO_TLSv1_2, PROTO_TLSv1_3 = range(0x300, 0x305)

OP_NO_SSLv2 = 0
OP_LEGACY_SERVER_CONNECT = 0x4
OP_IGNORE_UNEXPECTED_EOF = 0x80
OP_NO_TICKET = 0x4000
OP_NO_COMPRESSION = 0x20000
OP_NO_SSLv3 = 0x2000000
OP_NO_TLSv1 = 0x4000000
OP_NO_TLSv1_2 = 0x8000000
OP_NO_TLSv1_1 = 0x10000000
OP_NO_TLSv1_3 = 0x20000000
OP_NO_RENEGOTIATION = 0x40000000
OP_ALL = 0x80000050

VERIFY_DEFAULT = 0
VERIFY_CRL_CHECK_LEAF = 0x4
VERIFY_CRL_CHECK_CHAIN = 0xC
VERIFY_X509_STRICT = 0x20
VERIFY_X509_TRUSTED_FIRST = 0x8000
VERIFY_X509_PARTIAL_CHAIN = 0x80000

HOSTFLAG_NEVER_CHECK_SUBJECT = 0x20

_DEFAULT_CIPHERS = "DEFAULT"

OBJECTS = [
    (129, "serverAuth", "TLS Web Server Authentication", "1.3.6.1.5.5.7.3.1"),
    (130, "clientAuth", "TLS Web Client Authentication", "1.3.6.1.5.5.7.3.2"),
]

# A bundle with none of these is a private one, whose purpose the host's trust store can't serve.
PUBLIC_AUTHORITIES = re.compile(rb"Amazon Root|DigiCert|GlobalSign|GTS Root|ISRG Root|USERTrust")
CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----([^-]+)")

UNAVAILABLE = "is not available in the sandbox"

RAND_bytes = os.urandom


def RAND_status() -> bool:
    return True


def RAND_add(data, entropy) -> None:
    """The host's generator needs no entropy from the guest."""


def txt2obj(text, name=False) -> tuple:
    for known in OBJECTS:
        if text in known:
            return known
    raise ValueError(f"unknown object {text!r}")


nid2obj = txt2obj


def get_default_verify_paths() -> tuple[str, str, str, str]:
    return "SSL_CERT_FILE", "", "SSL_CERT_DIR", ""


class SSLSession:
    """Never instantiated, because the host resumes sessions itself."""


def setting(name: str) -> property:
    """An attribute that `ssl.SSLContext` can override with a property, and then reach through `super()`."""
    return property(lambda self: self._settings[name], lambda self, value: self._settings.__setitem__(name, value))


class _SSLContext:
    maximum_version = setting("maximum_version")
    minimum_version = setting("minimum_version")
    options = setting("options")
    protocol = setting("protocol")
    verify_flags = setting("verify_flags")
    verify_mode = setting("verify_mode")

    post_handshake_auth = False
    _host_flags = HOSTFLAG_NEVER_CHECK_SUBJECT

    def __new__(cls, protocol):
        self = super().__new__(cls)
        is_client = protocol == PROTOCOL_TLS_CLIENT
        self._settings = {
            "check_hostname": is_client,
            "maximum_version": PROTO_MAXIMUM_SUPPORTED,
            "minimum_version": PROTO_TLSv1_2,
            "options": OP_ALL | OP_NO_COMPRESSION | OP_NO_SSLv3,
            "protocol": protocol,
            "verify_flags": VERIFY_X509_TRUSTED_FIRST,
            "verify_mode": CERT_REQUIRED if is_client else CERT_NONE,
        }
        # Libraries prepare contexts that they may never use, so a refusal waits until a socket is wrapped.
        self._refusal = None
        self._alpn_protocols = b""
        # As PEM. If there are any, they take the place of the host's authorities.
        self._trusted_roots: list[str] = []
        return self

    @property
    def check_hostname(self) -> bool:
        """The host checks the name regardless. Libraries turn this off when they check the name themselves."""
        return self._settings["check_hostname"]

    @check_hostname.setter
    def check_hostname(self, enabled) -> None:
        self._settings["check_hostname"] = bool(enabled)
        if enabled and self.verify_mode == CERT_NONE:
            self.verify_mode = CERT_REQUIRED

    def load_verify_locations(self, cafile=None, capath=None, cadata=None) -> None:
        if cafile is None and capath is None and cadata is None:
            raise TypeError("cafile, capath and cadata cannot be all omitted")
        if cafile is not None and not is_default_bundle(cafile):
            self._trusted_roots.append(Path(os.fsdecode(cafile)).read_text("latin-1"))
        if capath is not None:
            # As in OpenSSL, only the files that are named after a hash count. If there are none, nothing is trusted.
            files = Path(os.fsdecode(capath)).glob("*.[0-9]")
            self._trusted_roots.append("\n".join(file.read_text("latin-1") for file in files))
        if cadata is not None:
            self._trusted_roots.append(cadata if isinstance(cadata, str) else to_pem(cadata))

    def set_default_verify_paths(self) -> None:
        cafile, capath = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR")
        if cafile or capath:
            self.load_verify_locations(cafile, capath)

    def load_cert_chain(self, certfile, keyfile=None, password=None) -> None:
        self._refusal = f"TLS with a client certificate {UNAVAILABLE}"

    def set_ciphers(self, ciphers) -> None:
        if ciphers != _DEFAULT_CIPHERS:
            self._refusal = f"choosing ciphers {UNAVAILABLE}: keep the defaults"

    def set_ecdh_curve(self, name) -> None:
        self._refusal = f"choosing a curve {UNAVAILABLE}: keep the defaults"

    def _set_alpn_protocols(self, protocols) -> None:
        self._alpn_protocols = bytes(protocols)

    def _wrap_socket(self, sock, server_side, server_hostname=None, *, owner=None, session=None) -> SocketSession:
        self._check(server_side)
        return SocketSession(self, server_hostname, sock)

    def _wrap_bio(self, incoming, outgoing, server_side, server_hostname=None, *, owner=None, session=None):
        self._check(server_side)
        return BioSession(self, server_hostname, incoming, outgoing)

    def _settings_for(self, server_name: str | None) -> TlsSettings:
        roots = "\n".join(self._trusted_roots) if self._trusted_roots else None
        return TlsSettings(server_name, roots, wants_verification=self.verify_mode != CERT_NONE)

    def _check(self, server_side: bool) -> None:
        if server_side:
            raise refusal(f"being a TLS server {UNAVAILABLE}")
        if self._refusal:
            raise refusal(self._refusal)
        if self.verify_flags & VERIFY_CRL_CHECK_LEAF:
            raise refusal(f"checking revocation lists {UNAVAILABLE}")
        if (
            self.protocol not in (PROTOCOL_TLS, PROTOCOL_TLS_CLIENT)
            or self.minimum_version in (PROTO_TLSv1_3, PROTO_MAXIMUM_SUPPORTED)
            or self.maximum_version not in (PROTO_TLSv1_3, PROTO_MAXIMUM_SUPPORTED)
            or self.options & (OP_NO_TLSv1_2 | OP_NO_TLSv1_3)
        ):
            raise refusal(f"pinning the version {UNAVAILABLE}: allow both TLS 1.2 and 1.3")


def to_pem(certificate: bytes) -> str:
    return f"-----BEGIN CERTIFICATE-----\n{binascii.b2a_base64(certificate).decode()}-----END CERTIFICATE-----"


def is_default_bundle(path) -> bool:
    """Whether the file is a dependency's list of public authorities, like certifi's. The host's list replaces it."""
    location = overlay.locate(path) if path else None
    return bool(location) and archive.is_library(location) and archive.is_file(location) and has_public_authority(location)


@functools.cache
def has_public_authority(location: str) -> bool:
    certificates = CERTIFICATE.finditer(archive.content_of(location))
    return any(PUBLIC_AUTHORITIES.search(binascii.a2b_base64(certificate[1])) for certificate in certificates)
