"""Turns the addresses that the user gave into those that can be dialled. Runs on the keeper."""

import _socket
import functools
import math
from collections.abc import Callable
from typing import Any, NamedTuple

from ._keeper import Keeper
from ._settings import split_address
from ._system import look_up, now, start_thread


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

    def is_another_machine(self, other: "Endpoint") -> bool:
        """Compare two endpoints of one name. Its IPv4 and IPv6 address, as with localhost, count as one machine."""
        return other.family == self.family and other.numeric != self.numeric

    def shares_name(self, address: str, endpoints: list["Endpoint"]) -> bool:
        """Report whether the address also stands for another machine."""
        return any(e.address == address and self.is_another_machine(e) for e in endpoints)

    def __str__(self) -> str:
        return self.address if self.address == self.numeric else f"{self.address} ({self.numeric})"


OnLookup = Callable[[list[Endpoint], str], object]  # takes the endpoints, or none and the reason


class Directory:
    """Names are looked up in threads of their own. Until a lookup succeeds, the result of the last one is used."""

    def __init__(self, addresses: list[str], keeper: Keeper, on_change: Callable[[], object]) -> None:
        self.errors: dict[str, str] = {}  # for each name that has no endpoint yet, why not
        self.last_good: Endpoint | None = None  # it stays, even if its name no longer leads to it
        self._keeper = keeper
        self._on_change = on_change
        self._endpoints: dict[str, list[Endpoint]] = {}
        self._looked_up_at: dict[str, float] = {}  # for each name; math.inf during a lookup
        for address in addresses:
            try:
                self._endpoints[address] = _resolve(address, _socket.AI_NUMERICHOST)
            except (OSError, ValueError):
                self._endpoints[address], self._looked_up_at[address] = [], -math.inf
                self.errors[address] = "its name is still being looked up"

    def endpoints(self) -> list[Endpoint]:
        found = [endpoint for endpoints in self._endpoints.values() for endpoint in endpoints]
        return found if not self.last_good or self.last_good in found else [*found, self.last_good]

    def refresh(self, interval: float) -> None:
        """Look up each name whose last lookup has ended at least this long ago."""
        for address, time in self._looked_up_at.items():
            if time + interval <= now():
                self._looked_up_at[address] = math.inf
                self.look_up(address, functools.partial(self._store, address))

    def look_up(self, address: str, then: OnLookup) -> None:
        """Begin to look up any address, also one that a server has named. The keeper calls then, but only later."""
        try:
            start_thread(self._look_up, (address, then))
        except RuntimeError as error:  # the process is at its limit on threads, or is exiting
            self._keeper.soon(then, [], str(error))

    def _look_up(self, address: str, then: OnLookup) -> None:
        try:
            self._keeper.post(then, _resolve(address), "")
        except Exception as error:
            self._keeper.post(then, [], str(error))

    def _store(self, address: str, endpoints: list[Endpoint], error: str) -> None:
        self._looked_up_at[address] = now()
        if endpoints:
            self._endpoints[address] = endpoints
            self.errors.pop(address, None)
            self._on_change()
        elif not self._endpoints[address]:
            self.errors[address] = error


def _resolve(address: str, flags: int = 0) -> list[Endpoint]:
    host, port = split_address(address)
    return list(dict.fromkeys(Endpoint(address, host, *found) for found in look_up(host, port, flags)))
