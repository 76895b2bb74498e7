"""One connection to one server: its handshake, and the requests that it has yet to answer."""

import dataclasses
import math
import os
import sys
from collections.abc import Callable
from typing import Protocol

from . import _wire as wire
from ._addresses import Endpoint
from ._errors import LockError
from ._keeper import Keeper
from ._settings import Settings
from ._stream import Stream, TLSStream
from ._system import READABLE, WRITABLE, Socket, now

DIAL_TIME = 6.0  # includes the handshake
SILENCE_TIME = 25.0  # servers send a keep-alive every 10 s
FIRST_ANSWER_TIME = 1.5  # a server takes a second to say that the secret is wrong
# After 10 s a server gives up on the handshake, and says the same as for a wrong secret.
STALLED_HANDSHAKE_TIME = 9.0


@dataclasses.dataclass(eq=False)
class Disconnected(Exception):
    """The connection has ended, and its requests can be repeated on another."""

    reason: str
    redirect: str | None = None  # where to repeat them; they had no effect here
    misconfigured: bool = False  # waiting will not help
    wrong_secret: bool = False  # they had no effect here


SILENT = Disconnected("no response (is it the right port, and does it need TLS?)")


@dataclasses.dataclass(eq=False, slots=True)
class Request:
    """What is sent, on one connection after another, until it is answered or its deadline has passed."""

    # Takes the connection that will carry the try. Returns the frame, and how long its answer may take.
    next_try: Callable[["Connection"], tuple[wire.Frame, float]]
    on_answer: Callable[["Request", wire.Response], object]
    on_failure: Callable[[LockError], object]
    deadline: float
    rules: int = wire.RULES_EXTENDED  # the least that the server must offer
    persistent: bool = False  # only the deadline makes it fail, not a wrong secret or certificate
    repeated: bool = False  # an earlier, unanswered try may have taken effect
    waiting_since: float = -math.inf  # for an acquire, when its caller began to wait
    over: bool = False  # it has been answered, has failed or is no longer wanted
    # Of the latest try:
    connection: "Connection | None" = None
    sent_at: float = 0
    overdue_at: float = 0


class Owner(Protocol):
    keeper: Keeper
    settings: Settings

    def on_ready(self, connection: "Connection") -> None: ...
    def on_proven(self, connection: "Connection") -> None: ...
    def on_drained(self, connection: "Connection") -> None: ...
    def on_leader(self, connection: "Connection", address: str) -> None: ...
    def on_end(self, connection: "Connection", why: Disconnected, unanswered: list[Request]) -> None: ...


class Connection:
    """It begins to dial when it is created, and calls its owner only later. Runs on the keeper."""

    def __init__(self, endpoint: Endpoint, owner: Owner) -> None:
        self.endpoint = endpoint
        self.dialled_at = self.heard_at = now()
        self.ready = False  # the server has greeted, so requests can be sent
        self.proven = False  # the server has answered a request, so it was the leader and has accepted the secret
        self.ended = False
        self.probe: Request | None = None  # the latest probe, which is never repeated on another connection
        self.rules = 0
        self.salt = 0  # sets the request numbers of this connection apart from those of all others
        self.secret = b""
        self.pending: dict[wire.Tag, list[Request]] = {}
        self.received = b""  # what has arrived and is not yet parsed
        self._owner = owner
        self._keeper = owner.keeper
        self._batch: list[bytes] = []
        self._socket: Socket | None = None
        try:
            self._dial()
        except Exception as error:
            self._keeper.soon(self.close, _explain(error))

    def send(self, request: Request) -> None:
        """Send a try, in one write with the others of this turn of the keeper."""
        request.sent_at = now()
        (tag, frame), answer_time = request.next_try(self)
        self.expect(request, tag, answer_time)
        if not self._batch:
            self._keeper.soon(self._flush_batch)
        self._batch.append(frame)

    def expect(self, request: Request, tag: wire.Tag, answer_time: float) -> None:
        request.connection = self
        request.overdue_at = request.sent_at + self.patience(answer_time)
        self.pending.setdefault(tag, []).append(request)

    def patience(self, answer_time: float) -> float:
        """Return how long to wait here for an answer that should take no longer than answer_time."""
        return answer_time if self.proven else max(answer_time, FIRST_ANSWER_TIME)

    def requests(self) -> list[Request]:
        return [request for requests in self.pending.values() for request in requests]

    def _flush(self) -> None:
        if self.ended:
            return
        batch, self._batch = self._batch, []
        try:
            self.stream.send(b"".join(batch))
        except OSError as error:
            self.read()  # the server may have said why it closed the connection
            self.close(_explain(error))
        else:
            self._watch()

    def read(self) -> None:
        """Handle what has arrived."""
        if self.ended:
            return
        try:
            self._dispatch_all()  # a caller that used the connection itself may have left some
            if data := self.stream.receive():
                self.heard_at = now()
                self.received += data
                if self.ready or self._answer_greeting():
                    self._dispatch_all()
        except (Disconnected, OSError, EOFError, ValueError) as error:
            self.close(_explain(error))
        if not self.ended:
            self._watch()

    def is_silent(self, time: float) -> bool:
        return time >= (self.heard_at + SILENCE_TIME if self.ready else self.dialled_at + DIAL_TIME)

    def close(self, why: Disconnected) -> None:
        if self.ended:
            return
        self.ended = True
        if self._socket:
            Stream(self._socket).discard_on_close()
            self._keeper.close(self._socket)
        unanswered, self.pending = [request for request in self.requests() if request is not self.probe], {}
        self._owner.on_end(self, why, unanswered)

    def _dial(self) -> None:
        self.secret, tls = self._owner.settings.secret.read(), self._owner.settings.tls.read()
        sock = self._socket = self._keeper.own(Socket(self.endpoint.family))
        self.stream = TLSStream(sock, tls, self.endpoint.host) if tls else Stream(sock)
        self.stream.connect(self.endpoint.socket_address)
        self._keeper.watch(sock, WRITABLE, self._on_connected)

    def _on_connected(self) -> None:
        try:
            self.stream.check_connected()
        except OSError as error:
            self.close(_explain(error))
        else:
            self._flush()

    def _watch(self) -> None:
        if self.stream.unsent:
            self._keeper.watch(self.stream.socket, READABLE | WRITABLE, self._flush_and_read)
        else:
            self._keeper.watch(self.stream.socket, READABLE, self.read)
            if self.ready and not self.pending:
                self._owner.on_drained(self)

    def _flush_batch(self) -> None:
        if self._batch:
            self._flush()

    def _flush_and_read(self) -> None:
        busy = self.pending or not self.ready
        self._flush()
        if busy:  # otherwise it may be drained by now, and a caller may have taken it
            self.read()

    def _answer_greeting(self) -> bool:
        greeting, newline, rest = self.received.partition(b"\n")
        if not newline and len(greeting) < wire.MAX_RESPONSE_BYTES:
            return False
        nonce = _nonce(greeting)
        self.stream.send(wire.digest(self.secret, nonce))
        self.salt = wire.salt_of(nonce)
        self.received, self.rules, self.ready = rest, wire.rules_of(nonce), True
        self._owner.on_ready(self)
        return True

    def _dispatch_all(self) -> None:
        data, start = self.received, 0
        while self.ready and not self.ended:
            response, start = wire.parse(data, start)
            if not response:
                break
            self._dispatch(response)
        self.received = data[start:]

    def _dispatch(self, response: wire.Response) -> None:
        if requests := self.pending.get(response.tag):
            request = requests.pop(0)
            if not requests:
                del self.pending[response.tag]
            if not self.proven:
                self.proven = True
                self._owner.on_proven(self)
            if not request.over:
                request.over, request.connection = True, None
                request.on_answer(request, response)
            return
        text = response.text.decode(errors="replace")
        if response.op == wire.LEADER:
            self._owner.on_leader(self, text)
        elif response.op == wire.MOVED:
            raise Disconnected(f"the leader is {text}", redirect=text)
        elif response.op == wire.ERROR:
            raise self._refusal(text)

    def _refusal(self, reason: str) -> Disconnected:
        if reason != "auth_failed":
            return Disconnected(reason.replace("_", " "))
        if now() - self.dialled_at >= STALLED_HANDSHAKE_TIME:
            return Disconnected("the handshake took too long")
        return Disconnected("rejected the secret" if self.secret else "requires a secret", wrong_secret=True)


def _nonce(greeting: bytes) -> bytes:
    match greeting.split():
        case [b"sha256", nonce]:
            return nonce
        case [word] if word.replace(b"_", b"").isalpha():
            raise Disconnected(word.decode().replace("_", " "), misconfigured=word == b"this_is_the_http_port")
    raise Disconnected(f"not a lock server: it sent {greeting[:40]!r}", misconfigured=True)


def _explain(error: Exception) -> Disconnected:
    if (ssl := sys.modules.get("ssl")) and isinstance(error, ssl.SSLError):
        if isinstance(error, ssl.SSLCertVerificationError):
            return Disconnected(f"untrusted certificate: {error.verify_message}", misconfigured=True)
        if getattr(error, "reason", None) in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE"):
            return Disconnected("this port does not use TLS", misconfigured=True)
    match error:
        case Disconnected():
            return error
        case TimeoutError():
            return SILENT
        case EOFError():
            return Disconnected("the server closed the connection")
        case ConnectionError(errno=int(errno)):
            return Disconnected(os.strerror(errno).lower())
    return Disconnected(str(error) or repr(error))
