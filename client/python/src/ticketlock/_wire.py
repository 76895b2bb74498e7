"""The frames of wire 2 with extended requests (docs/PROTOCOL.md). No I/O."""

import base64
import enum
import hashlib
import math
import struct
from collections.abc import Sequence
from typing import NamedTuple

FOREVER_MS = 2**32 - 1
MAX_SECONDS = FOREVER_MS // 1000
MIN_LEASE = 0.05
MAX_KEYS = 16
MAX_KEY_BYTES = 128
MAX_NOTE_BYTES = 120
MAX_RESPONSE_BYTES = 193
MAX_LIMIT = MAX_TRY = 65535
SHARED = 0  # as a limit


class Op(bytes, enum.Enum):
    """The opcodes of responses."""

    ACQUIRED = b"A"
    TIMED_OUT = b"T"
    BUSY = b"B"
    RELEASED = b"R"
    RENEWED = b"K"
    NOT_HELD = b"N"
    WITHDRAWN = b"W"
    MOVED = b"M"
    LEADER = b"L"
    ERROR = b"E"


_HEADER_BYTES = dict.fromkeys(Op, 8) | {Op.ACQUIRED: 16, Op.MOVED: 0, Op.LEADER: 0, Op.ERROR: 0}

# A response belongs to the oldest unanswered request with the same tag.
Tag = tuple[str, int]


class Request(NamedTuple):
    tag: Tag
    frame: bytes


class Response(NamedTuple):
    op: Op
    header: bytes
    text: str

    @property
    def tag(self) -> Tag:
        number = int.from_bytes(self.header[-8:])
        if self.op in (Op.ACQUIRED, Op.TIMED_OUT, Op.BUSY):
            return "acquire", number
        return "withdraw" if self.op is Op.WITHDRAWN else "token", number

    @property
    def token(self) -> int:
        return int.from_bytes(self.header[:8])

    @property
    def place(self) -> int:
        return int(self.text.partition(" ")[2] or 0)


def digest(secret: bytes, nonce: bytes) -> bytes:
    return base64.urlsafe_b64encode(hashlib.sha256(secret + nonce).digest()).rstrip(b"=") + b"\n"


def acquire(
    keys: Sequence[str], number: int, try_: int, *, wait: float, lease: float, limit: int, note: str
) -> Request:
    header = struct.pack(">IIQHHB", _millis(wait), _millis(lease), number, limit, try_, len(keys))
    return Request(("acquire", number), _frame(b"Q", header, " ".join([*keys, note] if note else keys)))


def renew(key: str, token: int, lease: float) -> Request:
    return Request(("token", token), _frame(b"P", struct.pack(">QI", token, _millis(lease)), key))


def release(key: str, token: int) -> Request:
    return Request(("token", token), _frame(b"R", token.to_bytes(8), key))


def withdraw(key: str, number: int) -> Request:
    return Request(("withdraw", number), _frame(b"W", number.to_bytes(8), key))


def probe(key: str) -> Request:
    """A request that only a leader answers. It has no effect, because tokens start far above 1."""
    return release(key, 1)


def take_response(buffer: bytearray) -> Response | None:
    """Remove the first response from buffer, if it is complete. Raise ValueError if it is malformed."""
    while buffer.startswith(b"\n"):  # keep-alives
        del buffer[0]
    if not buffer:
        return None
    op = Op(bytes(buffer[:1]))
    start = 1 + _HEADER_BYTES[op]
    end = buffer.find(b"\n", start, MAX_RESPONSE_BYTES)
    if end < 0:
        if len(buffer) >= MAX_RESPONSE_BYTES:
            raise ValueError("a response is too long")
        return None
    response = Response(op, bytes(buffer[1:start]), buffer[start:end].decode())
    del buffer[: end + 1]
    return response


def _frame(op: bytes, header: bytes, text: str) -> bytes:
    return op + header + text.encode() + b"\n"


def _millis(seconds: float) -> int:
    return math.ceil(min(seconds * 1000, FOREVER_MS))
