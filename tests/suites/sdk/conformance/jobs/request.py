from jobq import Context


def handle(payload: dict[str, str], ctx: Context):
    return ctx.http.get(payload["url"]).raise_for_status().json()
