def handle(payload, ctx):
    return {"doubled": 2 * payload["n"]}
