"""Client, which ties settings to a process's connections."""

from collections.abc import Iterable

from ._keeper import current_keeper
from ._router import Router
from ._settings import TLS, Settings, load_addresses, load_secret, load_tls


class Client:
    """A server or cluster, for `lock(..., client=)`. Threads, event loops and forked children can share it.

    It connects when a lock needs it and disconnects when idle, so there is nothing to close.
    It reads the secret's file and the CA file again for each new connection.

    Args:
        addresses: HOST:PORT of the server or of every member. Default: TICKET_ADDR, or 127.0.0.1:5225.
        secret: The client secret. Default: the first secret in TICKET_AUTH_TOKEN_FILE, or none.
        tls: Whether to use TLS, or the file of CAs to trust, or a context. Default: TICKET_TLS and TICKET_TLS_CA.
    """

    def __init__(
        self,
        addresses: str | Iterable[str] | None = None,
        *,
        secret: str | bytes | None = None,
        tls: "TLS | None" = None,
    ) -> None:
        self._settings = Settings(load_addresses(addresses), load_secret(secret), load_tls(tls))
        self._routers: dict[object, Router] = {}

    def __getstate__(self) -> dict[str, object]:
        return self.__dict__ | {"_routers": {}}  # connections belong to one process

    def _router(self) -> Router:
        keeper = current_keeper()  # a forked child has another, and must not use its parent's connections
        return self._routers.get(keeper) or self._routers.setdefault(keeper, Router(self._settings, keeper))


_default: dict[str, Client] = {}


def default_client() -> Client:
    return _default.get("client") or _default.setdefault("client", Client())


def reset_default_client() -> None:
    """Make the next lock without a `client` read the environment again. Locks that are held stay as they are."""
    _default.clear()
