"""Client, which ties settings to a process's connections."""

import os
from collections.abc import Iterable

from ._folder import load_folder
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
        secrets_dir: A folder that `ticketd certs` has made. Its files `addresses`, `client-secret` and `ca.crt` supply
            what the other arguments and their variables leave open. Default: TICKET_SECRETS_DIR, or none.
    """

    def __init__(
        self,
        addresses: str | Iterable[str] | None = None,
        *,
        secret: str | bytes | None = None,
        tls: "TLS | None" = None,
        secrets_dir: str | os.PathLike[str] | None = None,
    ) -> None:
        folder = load_folder(secrets_dir)
        self._settings = Settings(load_addresses(addresses, folder), load_secret(secret, folder), load_tls(tls, folder))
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
