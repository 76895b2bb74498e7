"""How a name becomes a key (docs/reference/PROTOCOL.md). All clients must do it alike to exclude each other."""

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


def encode_holder_id(holder_id: str) -> bytes:
    """A holder ID is mapped like a name."""
    if not isinstance(holder_id, str):
        raise TypeError(f"the holder ID must be a str, not {type(holder_id).__name__}")
    if not holder_id:
        raise ValueError("the holder ID is empty")
    if (size := len(holder_id.encode())) > MAX_NAME_BYTES:
        raise ValueError(f"the holder ID must have at most {MAX_NAME_BYTES} bytes, not {size}")
    return encode_key(holder_id)


def sorted_keys(names: Iterable[str], most: int = wire.MAX_KEYS) -> list[bytes]:
    distinct = set()
    for name in names:
        if not isinstance(name, str):
            advice = 'to decorate, write @lock("name")' if callable(name) else "for several, write lock(*names)"
            raise TypeError(f"a name must be a str, not {type(name).__name__}; {advice}")
        distinct.add(encode_key(name))
    if not 1 <= len(distinct) <= most:
        what = "a lock" if most == wire.MAX_KEYS else "a pool"
        advice = "; for more, see docs/FENCING.md#lock-more-than-16-keys" if distinct and most == wire.MAX_KEYS else ""
        raise ValueError(f"{what} must have 1 to {most} keys, not {len(distinct)}{advice}")
    return sorted(distinct)


def names_for(keys: list[bytes], names: Iterable[str]) -> tuple[str, ...]:
    """Return the caller's name for each key. A key that none of the names stands for is its own name."""
    by_key = {encode_key(name): name for name in names}
    return tuple(by_key.get(key) or key.decode() for key in keys)


def describe(keys: list[bytes]) -> str:
    return "lock " + ", ".join(repr(key.decode()) for key in keys)
