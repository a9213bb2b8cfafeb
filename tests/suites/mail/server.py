"""A mail server for the tests: aiosmtpd, once with TLS and a login, once with neither.

Prints a line of JSON with its ports, then one for every message that it takes.
It refuses `nobody@` permanently and `busy@` temporarily, and `remote@` without a login. It takes 100 recipients at a
time, and refuses the next with the code that follows `many` in its address. Without TLS, it never answers QUIT.

  server.py AUTHORITY      writes the certificate authority of its certificate into this file
"""

import asyncio
import json
import logging
import ssl
import sys
import warnings

import trustme
from aiosmtpd.smtp import SMTP, AuthResult

# It warns of passwords without TLS, because it doesn't see the TLS around it.
warnings.simplefilter("ignore")
logging.disable(logging.WARNING)

USER, PASSWORD = b"shop", b"correct horse battery"


class Mailbox:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("nobody@"):
            return "550 5.1.1 nobody of that name here"
        if address.startswith("busy@"):
            return "450 4.2.1 try again later"
        if address.startswith("remote@") and not session.authenticated:
            return "530 5.7.0 Authentication required"
        if len(envelope.rcpt_tos) == 100:
            return f"{address.removeprefix('many')[:3]} Too many recipients"
        envelope.rcpt_tos.append(address)
        return "250 2.1.5 fine"

    async def handle_DATA(self, server, session, envelope):
        message = envelope.content.decode()
        say({"from": envelope.mail_from, "to": envelope.rcpt_tos, "login": bool(session.authenticated), "message": message})
        return "250 2.0.0 queued as 4F2"

    async def handle_QUIT(self, server, session, envelope):
        if server.hostname == "silent.test":
            await asyncio.Event().wait()
        return "221 bye"


def authenticate(server, session, envelope, mechanism, login):
    # Without `handled=False`, a wrong password would get no answer.
    return AuthResult(success=(login.login, login.password) == (USER, PASSWORD), handled=False)


def say(line: dict) -> None:
    print(json.dumps(line), flush=True)


async def main(authority: str) -> None:
    issuer = trustme.CA()
    issuer.cert_pem.write_to_path(authority)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    issuer.issue_cert("localhost").configure_cert(tls)

    login = {"authenticator": authenticate, "auth_required": True, "auth_require_tls": False}
    loop = asyncio.get_running_loop()
    secure = await loop.create_server(lambda: SMTP(Mailbox(), hostname="mx.test", **login), "127.0.0.1", 0, ssl=tls)
    plain = await loop.create_server(lambda: SMTP(Mailbox(), hostname="silent.test", data_size_limit=0), "127.0.0.1", 0)
    say({"secure": port(secure), "plain": port(plain)})
    await asyncio.gather(secure.serve_forever(), plain.serve_forever())


def port(server: asyncio.Server) -> int:
    return server.sockets[0].getsockname()[1]


asyncio.run(main(sys.argv[1]))
