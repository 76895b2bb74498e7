"""A TCP connection, with or without TLS, that never blocks. One thread at a time may use it."""

import _socket
import contextlib
import errno
import os
import struct
from typing import Any
lazy import ssl

from ._addresses import Endpoint
from ._system import Socket

CHUNK = 65536

# A new CA file makes a new context, so a session is of no use once the file has changed.
type Sessions = dict[Endpoint, tuple[ssl.SSLContext, ssl.SSLSession | None]]


class Stream:
    def __init__(self, sock: Socket) -> None:
        self.socket = sock
        self.unsent = b""

    def connect(self, address: Any) -> None:
        """Begin to connect. The server speaks first, so receive shows the outcome."""
        self.socket.setblocking(False)
        self.socket.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        if (code := self.socket.connect_ex(address)) not in (0, errno.EINPROGRESS, errno.EWOULDBLOCK):
            raise OSError(code, os.strerror(code))

    def check_connected(self) -> None:
        """Raise the error that connecting has ended with, if any."""
        if code := self.socket.getsockopt(_socket.SOL_SOCKET, _socket.SO_ERROR):
            raise OSError(code, os.strerror(code))

    def send(self, data: bytes) -> None:
        """Send as much as the kernel takes, and keep the rest for the next call."""
        self.unsent += data
        if self.unsent:
            try:
                self.unsent = self.unsent[self.socket.send(self.unsent) :]
            except BlockingIOError:
                return

    def receive(self) -> bytes:
        """Return what has arrived, which may be nothing. Raise EOFError at the end."""
        try:
            data = self.socket.recv(CHUNK)
        except BlockingIOError:
            return b""
        if not data:
            raise EOFError
        return data

    def keep_session(self) -> None:
        """Let the next dial resume this TLS session. The server sends its ticket before its greeting."""

    def discard_on_close(self) -> None:
        """Make closing discard unsent data: an acquire that arrived late would block its key for a lease."""
        with contextlib.suppress(OSError):
            self.socket.setsockopt(_socket.SOL_SOCKET, _socket.SO_LINGER, struct.pack("ii", 1, 0))


class TLSStream(Stream):
    """TLS works on buffers here, because the sockets of the module ssl may be cooperative ones."""

    def __init__(self, sock: Socket, context: ssl.SSLContext, endpoint: Endpoint, sessions: Sessions) -> None:
        super().__init__(sock)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        name = endpoint.host.removesuffix(".")  # the final dot is for the resolver; TLS forbids it
        self._context, self._endpoint, self._sessions = context, endpoint, sessions
        earlier_context, session = sessions.get(endpoint, (None, None))
        session = session if earlier_context is context else None
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=name, session=session)
        self._needs_more = ssl.SSLWantReadError
        with contextlib.suppress(self._needs_more):
            self._tls.do_handshake()

    def keep_session(self) -> None:
        self._sessions[self._endpoint] = self._context, self._tls.session

    def send(self, data: bytes) -> None:
        if data:
            self._tls.write(data)
        super().send(self._outgoing.read())

    def receive(self) -> bytes:
        self._incoming.write(super().receive())
        data = b""
        try:
            while chunk := self._tls.read(CHUNK):  # a whole record; this also continues the handshake
                data += chunk
                if not self._incoming.pending:  # another read would only raise an exception, which is slow
                    break
            if not data:
                raise EOFError
        except self._needs_more:
            pass
        if self._outgoing.pending:
            self.send(b"")
        return data
