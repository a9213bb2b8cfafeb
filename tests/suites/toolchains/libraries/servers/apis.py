"""The parts of several web APIs that the checks call. Python's libraries verify what a handler sends.

GET  /tokens/ALG                a key pair for RS256 or ES256, and a token that it has signed
POST /tokens/ALG                verifies a token with that key, and returns its claims
GET  /jwks.json                 the public keys
POST /openai/chat/completions   repeats the last message, as events if `stream` is set; the key is `sk-test`
POST /openai/embeddings         returns one vector
POST /openai/files              describes the uploaded file
POST /anthropic/v1/messages     repeats the last message, as events if `stream` is set
POST /slack/chat.postMessage    repeats the message; the token is `xoxb-test`
POST /sentry/RUN/…/envelope/    stores the event in an envelope
GET  /sentry/RUN                returns that event
POST /twilio/…/Messages.json    repeats the message; the login is `AC123` with `token`
GET  /push                      the keys of a Web Push subscription
POST /push                      verifies and decrypts a notification
POST /unzip                     returns the SHA-256 of each file in a ZIP archive
"""

import base64
import hashlib
import io
import json
import os
import re
import struct
import zipfile

import http_ece
import jwt
from aiohttp import BasicAuth, web
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

SIGNING_KEYS = {"RS256": rsa.generate_private_key(65537, 2048), "ES256": ec.generate_private_key(ec.SECP256R1())}
PUSH_KEY = ec.generate_private_key(ec.SECP256R1())
PUSH_SECRET = os.urandom(16)

routes = web.RouteTableDef()
sentry_events: dict[str, dict] = {}


def application() -> web.Application:
    app = web.Application()
    app.add_routes(routes)
    return app


@routes.get("/tokens/{alg}")
async def issue_token(request: web.Request) -> web.Response:
    alg = request.match_info["alg"]
    key = SIGNING_KEYS[alg]
    issued = {
        "private_key": key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode(),
        "public_key": key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode(),
        "token": jwt.encode({"sub": "søren", "aud": "shop"}, key, alg),
    }
    return web.json_response(issued)


@routes.post("/tokens/{alg}")
async def verify_token(request: web.Request) -> web.Response:
    alg = request.match_info["alg"]
    return web.json_response(jwt.decode(await request.text(), SIGNING_KEYS[alg].public_key(), [alg], audience="shop"))


@routes.get("/jwks.json")
async def public_keys(_: web.Request) -> web.Response:
    keys = [jwt.get_algorithm_by_name(alg).to_jwk(key.public_key(), as_dict=True) for alg, key in SIGNING_KEYS.items()]
    return web.json_response({"keys": keys})


@routes.post("/openai/chat/completions")
async def complete(request: web.Request) -> web.StreamResponse:
    if request.headers["Authorization"] != "Bearer sk-test":
        return web.json_response({"error": {"message": "Incorrect API key provided"}}, status=401)
    question = await request.json()
    content = question["messages"][-1]["content"]
    if not question.get("stream"):
        message = {"role": "assistant", "content": content}
        return web.json_response({"id": "1", "choices": [{"index": 0, "message": message, "finish_reason": "stop"}]})

    response = web.StreamResponse(headers={"Content-Type": "text/event-stream"})
    await response.prepare(request)
    choices = [{"index": 0, "delta": {"role": "assistant", "content": word}} for word in re.findall(r"\S+ ?", content)]
    choices[-1]["finish_reason"] = "stop"
    events = [json.dumps({"id": "1", "choices": [choice]}, ensure_ascii=False) for choice in choices] + ["[DONE]"]
    # One byte per chunk splits both the events and their characters.
    for byte in "".join(f"data: {event}\n\n" for event in events).encode():
        await response.write(bytes([byte]))
    return response


@routes.post("/openai/embeddings")
async def embed(_: web.Request) -> web.Response:
    vector = base64.b64encode(struct.pack("<3f", 0.5, -0.1, 3)).decode()
    return web.json_response({"data": [{"index": 0, "embedding": vector}]})


@routes.post("/openai/files")
async def upload(request: web.Request) -> web.Response:
    form = await request.post()
    file = form["file"]
    return web.json_response({"purpose": form["purpose"], "filename": file.filename, "text": file.file.read().decode()})


@routes.post("/anthropic/v1/messages")
async def create_message(request: web.Request) -> web.Response:
    question = await request.json()
    text = question["messages"][-1]["content"]
    message = {"id": "1", "type": "message", "role": "assistant", "usage": {"input_tokens": 1, "output_tokens": 1}}
    if not question.get("stream"):
        return web.json_response(message | {"content": [{"type": "text", "text": text}]})

    deltas = [{"type": "text_delta", "text": word} for word in re.findall(r"\S+ ?", text)]
    events = [
        {"type": "message_start", "message": message | {"content": []}},
        {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
        *({"type": "content_block_delta", "index": 0, "delta": delta} for delta in deltas),
        {"type": "content_block_stop", "index": 0},
        {"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": {"output_tokens": 3}},
        {"type": "message_stop"},
    ]
    body = "".join(f"event: {event['type']}\ndata: {json.dumps(event)}\n\n" for event in events)
    return web.Response(text=body, content_type="text/event-stream")


@routes.post("/slack/chat.postMessage")
async def post_message(request: web.Request) -> web.Response:
    if request.headers["Authorization"] != "Bearer xoxb-test":
        return web.json_response({"ok": False, "error": "invalid_auth"})
    return web.json_response({"ok": True, "message": dict(await request.post())})


@routes.post("/sentry/{run}/api/1/envelope/")
async def store_event(request: web.Request) -> web.Response:
    _, item, payload, *_ = map(json.loads, (await request.read()).splitlines())
    if item["type"] == "event":
        sentry_events[request.match_info["run"]] = payload
    return web.json_response({})


@routes.get("/sentry/{run}")
async def stored_event(request: web.Request) -> web.Response:
    return web.json_response(sentry_events[request.match_info["run"]])


@routes.post("/twilio/2010-04-01/Accounts/AC123/Messages.json")
async def send_text(request: web.Request) -> web.Response:
    if request.headers["Authorization"] != BasicAuth("AC123", "token").encode():
        return web.json_response({"message": "Authenticate"}, status=401)
    form = await request.post()
    return web.json_response({"body": form["Body"], "to": form["To"]}, status=201)


@routes.get("/push")
async def subscribe(_: web.Request) -> web.Response:
    point = PUSH_KEY.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
    keys = {"p256dh": point, "auth": PUSH_SECRET}
    return web.json_response({name: jwt.utils.base64url_encode(key).decode() for name, key in keys.items()})


@routes.post("/push")
async def push(request: web.Request) -> web.Response:
    token, point = re.fullmatch(r"vapid t=(.*), k=(.*)", request.headers["Authorization"]).groups()
    sender = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), jwt.utils.base64url_decode(point))
    claims = jwt.decode(token, sender, ["ES256"], options={"verify_aud": False})
    text = http_ece.decrypt(await request.read(), private_key=PUSH_KEY, auth_secret=PUSH_SECRET).decode()
    return web.json_response({"from": claims["sub"], "text": text}, status=201)


@routes.post("/unzip")
async def unzip(request: web.Request) -> web.Response:
    archive = zipfile.ZipFile(io.BytesIO(await request.read()))
    return web.json_response({name: hashlib.sha256(archive.read(name)).hexdigest() for name in archive.namelist()})
