"""Independent checks of what the programs produce."""

import binascii
import hashlib
import hmac
import io
import re
import struct
import urllib.parse
import wave
import zlib


def png_size_and_first_pixel(png: bytes) -> tuple:
    """For an RGBA image with one IDAT chunk. No filter changes the first pixel."""
    pixels = zlib.decompressobj().decompress(png[png.index(b"IDAT") + 4 :])
    return struct.unpack(">II", png[16:24]), pixels[1:5].hex()


def is_ice40_bitstream(data: bytes) -> bool:
    """The bitstream has the preamble, and a valid CRC between the commands "reset CRC" and "wake up"."""
    start = data.index(b"\x01\x05", data.index(b"\x7e\xaa\x99\x7e")) + 2
    return len(data) > 7000 and binascii.crc_hqx(data[start : data.rindex(b"\x01\x06")], 0xFFFF) == 0


def ice40_lookup_table_ones(asc: str) -> list[int]:
    """Counts the ones in each lookup table of a design. A table is columns 36 to 43 of two rows of a logic tile."""
    tiles = re.findall(r"^\.logic_tile .*\n([01\n]+)", asc, re.M)
    halves = [row[36:44] for tile in tiles for row in tile.split()]
    return [(first + second).count("1") for first, second in zip(halves[0::2], halves[1::2])]


def pll_output_mhz(input_mhz: float, report: str) -> float:
    """Applies the formula of the iCE40 data sheet to the dividers in a report."""
    r, f, q = (int(re.search(rf"DIV{divider}: +(\d+)", report)[1]) for divider in "RFQ")
    return input_mhz * (f + 1) / (2**q * (r + 1))


def is_audible(wav: bytes) -> bool:
    """The audio lasts at least half a second and isn't silent."""
    with wave.open(io.BytesIO(wav)) as sound:
        samples = memoryview(sound.readframes(sound.getnframes())).cast("h")
        return len(samples) > sound.getframerate() / 2 and max(samples) > 1000


def intel_hex(data: bytes) -> list[str]:
    """The records for at most 16 bytes at address 0."""
    record = bytes([len(data), 0, 0, 0]) + data
    return [f":{record.hex().upper()}{-sum(record) % 256:02X}", ":00000001FF"]


def is_presigned(url: str, location: str, secret: str) -> bool:
    """The URL is for this location, and has a valid AWS Signature Version 4 for a GET."""
    parts = urllib.parse.urlsplit(url)
    query = dict(urllib.parse.parse_qsl(parts.query))
    signature, scope = query.pop("X-Amz-Signature"), query["X-Amz-Credential"].partition("/")[2]
    request = f"GET\n{parts.path}\n{urllib.parse.urlencode(sorted(query.items()))}\nhost:{parts.netloc}\n\nhost\nUNSIGNED-PAYLOAD"
    text = f"AWS4-HMAC-SHA256\n{query['X-Amz-Date']}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
    digest = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), text]:
        digest = hmac.digest(digest, part.encode(), "sha256")
    return url.startswith(f"{location}?") and signature == digest.hex()
