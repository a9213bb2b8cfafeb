"""An SMTP server that requires TLS and a login. It refuses `nobody@`, and replies to a message with its content."""

import asyncio
import email
import email.policy
import hashlib
import json
import ssl

from aiosmtpd.smtp import SMTP, AuthResult


class Mailbox:
    async def handle_RCPT(self, _server, _session, envelope, address, _options):
        if address.startswith("nobody@"):
            return "550 5.1.1 nobody of that name here"
        envelope.rcpt_tos.append(address)
        return "250 2.1.5 fine"

    async def handle_DATA(self, _server, _session, envelope):
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        files = {part.get_filename(): hashlib.sha256(part.get_content()).hexdigest() for part in message.iter_attachments()}
        return "250 " + json.dumps([message["From"], message["Subject"], message.get_body().get_content(), files])


def authenticate(_server, _session, _envelope, _mechanism, login) -> AuthResult:
    # Without `handled=False`, a wrong password would get no answer.
    return AuthResult(success=(login.login, login.password) == (b"shop", b"correct horse battery"), handled=False)


async def start(context: ssl.SSLContext, uses_starttls: bool) -> int:
    """Returns the port. Without STARTTLS, a connection is encrypted from its first byte."""
    options = {"authenticator": authenticate, "auth_required": True}
    options |= {"tls_context": context, "require_starttls": True} if uses_starttls else {"auth_require_tls": False}

    def session() -> SMTP:
        return SMTP(Mailbox(), hostname="mx.test", **options)

    server = await asyncio.get_running_loop().create_server(session, "127.0.0.1", 0, ssl=None if uses_starttls else context)
    return server.sockets[0].getsockname()[1]
