"""Turns the addresses that the user gave into those that can be dialled. Runs on the keeper."""

import _socket
import math
from collections.abc import Callable
from typing import Any, NamedTuple

from ._keeper import Keeper
from ._settings import split_address
from ._system import look_up, now, start_thread

LOOKUP_INTERVAL = 1.0  # the least time between two lookups of a name


class Endpoint(NamedTuple):
    """One of the IP addresses behind an address that the user gave."""

    address: str
    host: str
    family: int
    socket_address: Any

    @property
    def numeric(self) -> str:
        ip, port = self.socket_address[:2]
        return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"

    def is_called(self, address: str | None) -> bool:
        return address in (self.address, self.numeric)

    def __str__(self) -> str:
        return self.address if self.address == self.numeric else f"{self.address} ({self.numeric})"


class Directory:
    """Names are looked up in threads of their own. Until a lookup succeeds, the result of the last one is used."""

    def __init__(self, addresses: list[str], keeper: Keeper, on_change: Callable[[], object]) -> None:
        self.errors: dict[str, str] = {}  # for each name that has no endpoint yet, why not
        self.last_good: Endpoint | None = None  # it stays, even if its name no longer leads to it
        self._keeper = keeper
        self._on_change = on_change
        self._endpoints: dict[str, list[Endpoint]] = {}
        self._next_lookup: dict[str, float] = {}
        for address in addresses:
            try:
                self._endpoints[address] = _resolve(address, _socket.AI_NUMERICHOST)
            except (OSError, ValueError):
                self._endpoints[address], self._next_lookup[address] = [], -math.inf
                self.errors[address] = "its name is still being looked up"

    def endpoints(self) -> list[Endpoint]:
        found = [endpoint for endpoints in self._endpoints.values() for endpoint in endpoints]
        return found if not self.last_good or self.last_good in found else [*found, self.last_good]

    def refresh(self) -> None:
        for address, time in self._next_lookup.items():
            if time <= now():
                start_thread(self._look_up, (address,))
                self._next_lookup[address] = math.inf

    def _look_up(self, address: str) -> None:
        try:
            self._keeper.post(self._store, address, _resolve(address), "")
        except Exception as error:
            self._keeper.post(self._store, address, [], str(error))

    def _store(self, address: str, endpoints: list[Endpoint], error: str) -> None:
        self._next_lookup[address] = now() + LOOKUP_INTERVAL
        if endpoints:
            self._endpoints[address] = endpoints
            self.errors.pop(address, None)
            self._on_change()
        elif not self._endpoints[address]:
            self.errors[address] = error


def _resolve(address: str, flags: int = 0) -> list[Endpoint]:
    host, port = split_address(address)
    return list(dict.fromkeys(Endpoint(address, host, *found) for found in look_up(host, port, flags)))
