"""Random keys that libraries create while they are imported. Each attempt replaces them, so they needn't be deferred."""

import os
import sys

# The name of the key, by its module. It has to be the module's only random value, and no other may be derived from it.
KEYS = {"openai.lib.bedrock": "_LEGACY_SIGNATURE_KEY"}


def has_key(module: str) -> bool:
    return isinstance(getattr(sys.modules.get(module), KEYS[module], None), bytes)


def renew() -> None:
    for module, name in KEYS.items():
        if module in sys.modules and has_key(module):
            namespace = vars(sys.modules[module])
            namespace[name] = os.urandom(len(namespace[name]))
