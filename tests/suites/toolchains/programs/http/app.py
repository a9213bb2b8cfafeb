"""An HTTP service that knows nothing of jobq. The request says which status and headers it wants."""

import json

from componentize_py_types import Err, Ok
from wit_world import exports
from wit_world.imports import logging, store
from wit_world.imports.types import Fields, Method_Post, OutgoingBody, OutgoingResponse, ResponseOutparam


class IncomingHandler(exports.IncomingHandler):
    def handle(self, request, response_out):
        assert isinstance(request.method(), Method_Post) and request.path_with_query() == "/"
        assert store.get("MISSING") is None and ("GREETING", store.get("GREETING")) in store.get_all()
        asked = json.loads(read(request.consume()))
        logging.log(logging.Level.WARN, "greeter", f"greeting {asked['name']}")

        response = OutgoingResponse(Fields.from_list([(name, value.encode()) for name, value in asked.get("headers", {}).items()]))
        response.set_status_code(asked.get("status", 200))
        body = response.body()
        ResponseOutparam.set(response_out, Ok(response))
        with body.write() as stream:
            stream.blocking_write_and_flush(f"{store.get('GREETING')}, {asked['name']}".encode())
        OutgoingBody.finish(body, None)


def read(body) -> bytes:
    data = b""
    with body, body.stream() as stream:
        try:
            while True:
                data += stream.blocking_read(4096)
        except Err:  # The end of the stream.
            return data
