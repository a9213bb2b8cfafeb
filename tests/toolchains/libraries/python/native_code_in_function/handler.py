def handle(payload, ctx):
    from PIL import Image

    return Image.new("RGB", (1, 1)).size
