"""Sends `{"to", "subject", "text"}` with smtplib, which knows nothing of TLS."""

import os
import smtplib
from dataclasses import dataclass
from email.message import EmailMessage

from jobq import Context


@dataclass
class Payload:
    to: str
    subject: str
    text: str


def handle(payload: Payload, ctx: Context) -> str:
    message = EmailMessage()
    message["From"], message["To"], message["Subject"] = "shop@example.com", payload.to, payload.subject
    message.set_content(payload.text)
    host, port = os.environ["MAIL_RELAY"].split(":")
    with smtplib.SMTP(host, int(port)) as server:
        server.login(os.environ["MAIL_USER"], os.environ["MAIL_PASSWORD"])
        server.send_message(message)
    return "sent"
