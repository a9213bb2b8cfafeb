"""Sockets and TLS on top of the host's interfaces.

A handler may have two kinds of grants, and a call to `connect` doesn't say which one applies. So connecting is
postponed until the socket is used (`endpoint`). If the first bytes are an HTTP/1 request, the connection is translated
to `wasi:http` (`http_connection`). Anything else uses `wasi:sockets` (`tcp`). In both cases, the host provides TLS (`tls`).

All connections are non-blocking state machines (`connection`), which make progress whenever any socket waits.
"""
