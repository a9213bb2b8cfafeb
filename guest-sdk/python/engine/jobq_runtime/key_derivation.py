"""The functions of `hashlib` that CPython takes from OpenSSL."""

import hashlib
import hmac
import itertools


def pbkdf2_hmac(hash_name: str, password: bytes, salt: bytes, iterations: int, dklen: int | None = None) -> bytes:
    """PBKDF2 as in RFC 8018, section 5.2."""
    if iterations < 1:
        raise ValueError("iteration value must be greater than 0.")
    if dklen is not None and dklen < 1:
        raise ValueError("key length must be greater than 0.")
    password, size = bytes(memoryview(password)), hashlib.new(hash_name).digest_size
    length, key = dklen or size, b""
    for index in itertools.count(1):
        digest, block = bytes(memoryview(salt)) + index.to_bytes(4), 0
        for _ in range(iterations):
            digest = hmac.digest(password, digest, hash_name)
            block ^= int.from_bytes(digest)
        key += block.to_bytes(size)
        if len(key) >= length:
            return key[:length]


def scrypt(password: bytes, **parameters: object) -> bytes:
    raise NotImplementedError("hashlib.scrypt needs OpenSSL, which is not available in the sandbox")


def install() -> None:
    hashlib.pbkdf2_hmac = staticmethod(pbkdf2_hmac)
    hashlib.scrypt = scrypt
