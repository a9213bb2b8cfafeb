import os

from openai import OpenAI

client = OpenAI(base_url=os.environ["API_URL"], api_key=os.environ["API_KEY"])


def handle(payload, ctx):
    messages = [{"role": "user", "content": f"Double {payload['n']}."}]
    return client.chat.completions.create(model="any", messages=messages).choices[0].message.content
