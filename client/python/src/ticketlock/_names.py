"""How a name becomes a key (docs/PROTOCOL.md). All clients do it alike, or they would not exclude each other."""

import hashlib
import re
from collections.abc import Iterable

from . import _wire as wire

MAX_NAME_BYTES = 65536
KEPT_BYTES = 95  # what a key has room for before "#" and the hash
HASH_BYTES = 16

_SEPARATOR = re.compile(rb"[ \r\n]")


def key_for(name: str) -> str:
    """Return the key that a name locks, which is what listings, rights and the fence see.

    A name of up to 128 bytes without spaces or line breaks is its own key. Any other is shortened and gets a hash.
    Raises ValueError if the name is empty, has more than 65,536 bytes, or is not Unicode text.
    """
    return encode_key(name).decode()


def encode_key(name: str) -> bytes:
    if not isinstance(name, str):
        raise TypeError(f"a name must be a str, not {type(name).__name__}")
    encoded = name.encode()
    if 1 <= len(encoded) <= wire.MAX_KEY_BYTES and not _SEPARATOR.search(encoded):
        return encoded
    if not 1 <= len(encoded) <= MAX_NAME_BYTES:
        raise ValueError(f"a name must have 1 to {MAX_NAME_BYTES} bytes, not {len(encoded)}")
    kept = _SEPARATOR.sub(b"_", encoded[:KEPT_BYTES]).decode(errors="ignore")  # drops a character that was cut
    return f"{kept}#{hashlib.sha256(encoded).digest()[:HASH_BYTES].hex()}".encode()


def sorted_keys(names: Iterable[str]) -> list[bytes]:
    distinct = set()
    for name in names:
        if not isinstance(name, str):
            advice = 'to decorate, write @lock("name")' if callable(name) else "for several, write lock(*names)"
            raise TypeError(f"a name must be a str, not {type(name).__name__}; {advice}")
        distinct.add(encode_key(name))
    if not 1 <= len(distinct) <= wire.MAX_KEYS:
        raise ValueError(f"a lock must have 1 to {wire.MAX_KEYS} keys, not {len(distinct)}")
    return sorted(distinct)


def describe(keys: list[bytes]) -> str:
    return "lock " + ", ".join(repr(key.decode()) for key in keys)
