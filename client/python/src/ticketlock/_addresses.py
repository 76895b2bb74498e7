"""Turns the addresses that the user gave into those that can be dialled. Runs on the keeper."""

import _socket
import contextlib
import dataclasses
import math
from collections.abc import Callable
from typing import Any, ClassVar, NamedTuple

from ._keeper import Keeper
from ._settings import split_address
from ._system import look_up, now, start_thread
from ._timers import LOOKUP_PATIENCE

LOOKUP_TIME = 30.0  # a lookup cannot be cancelled, but after this another may begin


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

    def is_another_machine(self, other: Endpoint) -> bool:
        """Compare two endpoints of one name. Its IPv4 and IPv6 address, as with localhost, count as one machine."""
        return other.family == self.family and other.numeric != self.numeric

    def is_only_machine(self, endpoints: list[Endpoint]) -> bool:
        """Report whether the endpoints of a name all stand for this machine."""
        return not any(self.is_another_machine(each) for each in endpoints)

    def differs(self, other: Endpoint) -> bool:
        """Report whether the other may be another member."""
        return self.is_another_machine(other) if other.address == self.address else other.numeric != self.numeric

    def __str__(self) -> str:
        return self.address if self.address == self.numeric else f"{self.address} ({self.numeric})"


@dataclasses.dataclass(eq=False)
class Name:
    """An address, and the result of the last lookup that has worked."""

    address: str
    on_lookup: Callable[[], object]
    endpoints: list[Endpoint] = dataclasses.field(default_factory=list)
    error: str = "its name is still being looked up"
    began_at: float | None = None  # of the lookup that is under way
    ended_at: float = -math.inf

    def __post_init__(self) -> None:
        with contextlib.suppress(OSError, ValueError):
            self.endpoints, self.ended_at = _resolve(self.address, _socket.AI_NUMERICHOST), math.inf

    def store(self, endpoints: list[Endpoint], error: str) -> None:
        self.endpoints, self.error = endpoints or self.endpoints, error
        self.began_at, self.ended_at = None, now()
        self.on_lookup()


class Directory:
    def __init__(self, addresses: list[str], keeper: Keeper, on_lookup: Callable[[], object]) -> None:
        self.last_leader: Endpoint | None = None  # it stays, even if its name no longer leads to it
        # The leader that each has last named. It outlasts a search, since a frozen follower cannot name it again.
        self.follows: dict[Endpoint, str] = {}
        # Those whose last dial to end had connected, and then stalled. The next may hang for the same reason, such as
        # a port that drops large packets.
        self.hung: set[Endpoint] = set()
        self._keeper = keeper
        self._on_lookup = on_lookup
        self._names = [Name(address, on_lookup) for address in addresses]
        self._unlisted: list[Name] = []  # the latest leader that a server has called by another name, if any

    def listed(self) -> list[Endpoint]:
        """Return those that the client's addresses lead to now."""
        return [endpoint for name in self._names for endpoint in name.endpoints]

    def endpoints(self) -> list[Endpoint]:
        found = self.listed()
        return found if not self.last_leader or self.last_leader in found else [*found, self.last_leader]

    def endpoints_called(self, address: str | None) -> list[Endpoint]:
        """Return those of the client's endpoints for which an address is known to stand."""
        found = {each.numeric for name in self._unlisted if name.address == address for each in name.endpoints}
        return [each for each in self.endpoints() if each.is_called(address) or each.numeric in found]

    def errors(self) -> dict[str, str]:
        """Return for each name that has no endpoint yet, why not."""
        return {name.address: name.error for name in self._names if not name.endpoints}

    def awaits_first_lookup(self) -> bool:
        return any(name.began_at is not None and not name.endpoints for name in self._names)

    def refresh(self, interval: float, leader: str | None = None) -> None:
        """Look up each name whose last lookup has ended at least this long ago, and the name of the leader."""
        names = self._names
        if leader and not any(each.is_called(leader) for each in self.endpoints()):
            self._unlisted = [name for name in self._unlisted if name.address == leader] or [
                Name(leader, self._on_lookup)
            ]
            names = names + self._unlisted
        for name in names:
            if now() >= (name.ended_at + interval if name.began_at is None else name.began_at + LOOKUP_TIME):
                Lookup.join(self._keeper, name)

    def awaited_until(self, leader: str | None) -> float:
        """Return until when to wait for lookups. That of a former leader's name is of no use any more."""
        names = self._names + [name for name in self._unlisted if name.address == leader]
        began = [name.began_at for name in names if name.began_at is not None]
        return max(began, default=-math.inf) + LOOKUP_PATIENCE


class Lookup:
    """It runs in a thread of its own, which all clients of the process share that want the same address."""

    # The keeper is part of the key because a forked child has a new one, and none of its parent's threads.
    _under_way: ClassVar[dict[tuple[Keeper, str], Lookup]] = {}

    def __init__(self, keeper: Keeper, address: str) -> None:
        self.began_at = now()
        self.names: set[Name] = set()
        self._keeper = keeper
        self._address = address
        try:
            start_thread(self._run, ())
        except RuntimeError as error:  # the process is at its limit on threads, or is exiting
            keeper.soon(self._end, [], str(error))

    @classmethod
    def join(cls, keeper: Keeper, name: Name) -> None:
        lookup = cls._under_way.get((keeper, name.address))
        if not lookup or now() >= lookup.began_at + LOOKUP_TIME:
            lookup = cls._under_way[keeper, name.address] = cls(keeper, name.address)
        lookup.names.add(name)
        name.began_at = now()

    def _run(self) -> None:
        try:
            endpoints, failure = _resolve(self._address), ""
        except Exception as error:
            endpoints, failure = [], str(error) or repr(error)
        with contextlib.suppress(RuntimeError):  # the keeper has ended, and gets the result when it next starts
            self._keeper.post(self._end, endpoints, failure)

    def _end(self, endpoints: list[Endpoint], error: str) -> None:
        if self._under_way.get((self._keeper, self._address)) is self:
            del self._under_way[self._keeper, self._address]
        for name in self.names:
            name.store(endpoints, error)


def _resolve(address: str, flags: int = 0) -> list[Endpoint]:
    host, port = split_address(address)
    return list(dict.fromkeys(Endpoint(address, host, *found) for found in look_up(host, port, flags)))
