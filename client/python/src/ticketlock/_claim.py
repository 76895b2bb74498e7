"""What a caller asks for. It is validated here, because a server's error would not name the request."""

import _socket
import datetime
import functools
import math
import os
import re
import sys
from typing import NamedTuple

from . import _wire as wire

Duration = float | datetime.timedelta

_SEPARATOR = re.compile(rb"[ \r\n]")


class Claim(NamedTuple):
    keys: list[bytes]  # sorted; the first names the lock in later requests
    wait: float
    lease: float
    limit: int
    note: bytes | None  # None stands for the default, which depends on the process that enters the lock
    at_least: float

    def __str__(self) -> str:
        return "lock " + ", ".join(repr(key.decode()) for key in self.keys)


def make_claim(
    keys: tuple[str, ...],
    wait: Duration | None,
    lease: Duration,
    limit: int,
    shared: bool,
    note: str | None,
    at_least: Duration,
) -> Claim:
    wait = math.inf if wait is None else to_seconds("wait", wait)
    if not (0 <= wait <= wire.MAX_SECONDS or wait == math.inf):
        raise ValueError(f"wait must be None or from 0 to {wire.MAX_SECONDS} seconds, not {wait!r}")
    if not isinstance(limit, int) or not 1 <= limit <= wire.MAX_LIMIT:
        raise ValueError(f"limit must be an integer from 1 to {wire.MAX_LIMIT}, not {limit!r}")
    if shared and limit != 1:
        raise ValueError("limit and shared cannot be combined: a shared lock has no limit")
    return Claim(
        _sorted_keys(keys),
        wait,
        bounded_seconds("lease", lease, wire.MIN_LEASE),
        wire.SHARED if shared else limit,
        None if note is None else _clean_note(note),
        bounded_seconds("at_least", at_least, 0),
    )


def to_seconds(name: str, duration: Duration) -> float:
    if isinstance(duration, datetime.timedelta):
        return duration.total_seconds()
    if not hasattr(duration, "__float__"):
        raise TypeError(f"{name} must be a number of seconds or a timedelta, not {type(duration).__name__}")
    return float(duration)


def bounded_seconds(name: str, duration: Duration, least: float) -> float:
    if not least <= (seconds := to_seconds(name, duration)) <= wire.MAX_SECONDS:
        raise ValueError(f"{name} must be from {least} to {wire.MAX_SECONDS} seconds, not {duration!r}")
    return seconds


def default_note(pid: int) -> bytes:
    return _describe_process(sys.argv[0] if sys.argv else "", pid)


@functools.lru_cache(1)
def _describe_process(program: str, pid: int) -> bytes:
    return _clean_note(f"{os.path.basename(program) or 'python'}@{_socket.gethostname()} pid {pid}")


def _sorted_keys(keys: tuple[str, ...]) -> list[bytes]:
    distinct = set()
    for key in keys:
        if not isinstance(key, str):
            advice = 'to decorate, write @lock("key")' if callable(key) else "for several, write lock(*keys)"
            raise TypeError(f"a key must be a str, not {type(key).__name__}; {advice}")
        encoded = key.encode()
        if not 1 <= len(encoded) <= wire.MAX_KEY_BYTES or _SEPARATOR.search(encoded):
            raise ValueError(f"a key must be 1 to {wire.MAX_KEY_BYTES} bytes without spaces or line breaks: {key!r}")
        distinct.add(encoded)
    if not 1 <= len(distinct) <= wire.MAX_KEYS:
        raise ValueError(f"a lock must have 1 to {wire.MAX_KEYS} keys, not {len(distinct)}")
    return sorted(distinct)


def _clean_note(note: str) -> bytes:
    printable = re.sub(r"[\x00-\x1f\x7f-\x9f]", " ", note)
    return printable.encode(errors="replace")[: wire.MAX_NOTE_BYTES].decode(errors="ignore").encode()
