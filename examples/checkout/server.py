#!/usr/bin/env python3
"""A shop and its payment service, which fail on purpose.

  GET  /orders/17     {"id": 17, "total": 1717, "email": "customer-17@example.com"}
  POST /charges       {"order": 17, "amount": 1717} with the headers Authorization and Idempotency-Key:
                      {"id": "ch_1"}, the same one for the same key
  GET  /report        what was charged, by key

A share of the requests is answered with 500 or 429, late, never, or with a closed connection. For a charge, that may be
before or after the money is gone: the caller cannot know.
"""

import argparse
import collections
import http.server
import json
import random
import threading
import time

# How long "never" is: longer than the handlers wait.
NEVER = 5.0
LATE = 0.5


class Shop:
    """The orders, and the charges by idempotency key."""

    def __init__(self, key: str, failures: float, seed: int):
        self.authorization = f"Bearer {key}"
        self.failures = failures
        self.random = random.Random(seed)
        self.lock = threading.Lock()
        self.charges = {}
        self.answers = collections.Counter()

    def mishap(self) -> str:
        """What happens to a request; `none` in most cases."""
        with self.lock:
            if self.random.random() >= self.failures:
                return "none"
            return self.random.choice(["500", "429", "late", "never", "closed"])

    def is_first(self) -> bool:
        with self.lock:
            return self.random.random() < 0.5

    def charge(self, key: str, order: int, amount: int) -> dict:
        """Takes the money, once for a key."""
        with self.lock:
            charge = self.charges.setdefault(
                key, {"id": f"ch_{len(self.charges) + 1}", "order": order, "amount": amount, "requests": 0}
            )
            charge["requests"] += 1
            return {"id": charge["id"]}

    def report(self) -> dict:
        with self.lock:
            return {"charges": self.charges, "answers": self.answers}


def total(order: int) -> int:
    """Every third order is large enough to need approval."""
    return (100_000 if order % 3 == 0 else 1700) + order


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    # Without this, the head and the body of a response are two packets, and the second waits for the first.
    wbufsize = -1
    shop: Shop

    def do_GET(self):
        if self.path == "/report":
            return self.answer(200, self.shop.report())
        _, place, order = [*self.path.split("/"), "", ""][:3]
        if place != "orders" or not order.isdigit():
            return self.answer(404, {"error": f"there is no {self.path}"})
        order = int(order)
        if self.survives(self.shop.mishap()):
            self.answer(200, {"id": order, "total": total(order), "email": f"customer-{order}@example.com"})

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        key = self.headers["Idempotency-Key"]
        if self.path != "/charges":
            return self.answer(404, {"error": f"there is no {self.path}"})
        if self.headers["Authorization"] != self.shop.authorization:
            return self.answer(401, {"error": "the header Authorization is not `Bearer` and the key"})
        if not key:
            return self.answer(400, {"error": "the header Idempotency-Key is missing"})
        asked = json.loads(body)
        mishap = self.shop.mishap()
        if self.shop.is_first() and not self.survives(mishap):
            return
        charge = self.shop.charge(key, asked["order"], asked["amount"])
        if self.survives(mishap):
            self.answer(200, charge)

    def survives(self, mishap: str) -> bool:
        """Lets the mishap happen, and returns whether there is still an answer to give."""
        if mishap == "500":
            self.answer(500, {"error": "on purpose"})
        elif mishap == "429":
            self.answer(429, {"error": "too many requests, on purpose"}, {"Retry-After": "1"})
        elif mishap == "late":
            time.sleep(LATE)
            return True
        elif mishap == "never":
            time.sleep(NEVER)
            self.close_connection = True
        elif mishap == "closed":
            self.close_connection = True
        else:
            return True
        with self.shop.lock:
            self.shop.answers[mishap] += 1
        return False

    def answer(self, status: int, body: dict, headers: dict = {}):
        text = f"{json.dumps(body)}\n".encode()
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": str(len(text)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)
        self.wfile.flush()
        with self.shop.lock:
            self.shop.answers["ok"] += status == 200

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    # The daemon may be killed, and connect again with all its jobs at once.
    request_queue_size = 128

    def handle_error(self, request, client_address):
        """Says nothing of clients that were killed."""


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, default=8700, help="0 takes a free one; the first line on stdout names it")
    parser.add_argument("--key", default="pay-key-of-the-example", help="what callers authorize themselves with")
    parser.add_argument("--failures", type=float, default=0.3, metavar="SHARE", help="of requests that fail, 0 to 1")
    parser.add_argument("--seed", type=int, default=1)
    asked = parser.parse_args()
    Handler.shop = Shop(asked.key, asked.failures, asked.seed)
    server = Server(("127.0.0.1", asked.port), Handler)
    print(f"listening on http://127.0.0.1:{server.server_port}", flush=True)
    try:
        server.serve_forever()
    except KeyboardInterrupt:
        pass


if __name__ == "__main__":
    main()
