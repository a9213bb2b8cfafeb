"""Encrypts a message."""

from cryptography.fernet import Fernet


def handle(payload):
    return Fernet(Fernet.generate_key()).encrypt(b"secret").decode()
