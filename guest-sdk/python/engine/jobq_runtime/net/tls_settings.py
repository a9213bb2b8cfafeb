"""What an `ssl.SSLContext` asks of one connection."""

from typing import NamedTuple

from .tls_errors import refusal

TRUST_REMEDY = "add the authority to the host's trust store, or set SSL_CERT_FILE for the jobq process"


class TlsSettings(NamedTuple):
    server_name: str | None
    # The authorities to trust instead of the host's, as PEM.
    trusted_roots: str | None
    # The host verifies the certificate regardless. Many libraries for mail and databases turn this off by default.
    wants_verification: bool

    def check_for_https(self, host: str) -> None:
        """Raises SSLError unless the host's HTTP client, which has its own settings, does what these ask for."""
        if not self.wants_verification:
            raise refusal(f"certificate verification can't be turned off: {TRUST_REMEDY}")
        if self.trusted_roots is not None:
            raise refusal(f"a custom certificate authority can't be used for HTTPS: {TRUST_REMEDY}")
        if self.server_name and self.server_name.lower().removesuffix(".") != host:
            raise refusal(f"server_hostname must be {host}, to which the socket is connected; put it in the URL")
