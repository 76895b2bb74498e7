"""Keeps separate servers from passing for a cluster. Each of them would grant the same keys. Runs on the keeper.

Only a standalone server's greeting names its store, so the clients of a cluster pay nothing here.
"""

import math
from collections.abc import Callable

from ._addresses import Directory, Endpoint
from ._connection import Connection
from ._timers import DIAL_HEAD_START


class Survey:
    """Greets the other endpoints, once for each standalone server. Any thread may call allows."""

    def __init__(self, directory: Directory, dial: Callable[[Endpoint], object]) -> None:
        self.ends_at = -math.inf  # an endpoint that is silent must not hold up acquires for longer
        self._directory, self._dial = directory, dial
        self._stores: dict[Endpoint, bytes] = {}  # from the latest greeting of each
        self._surveyed = self._passed = b""
        self._dialled: set[Endpoint] = set()

    def allows(self, connection: Connection) -> bool:
        """Report whether acquires may be sent there. If not, advance may change that."""
        return not connection.store or connection.store == self._passed

    def meet(self, connection: Connection) -> None:
        earlier = self._stores.get(connection.endpoint)
        if earlier != connection.store:
            # If its server has been replaced, another address of that server must not count as a second one.
            self._stores = {endpoint: store for endpoint, store in self._stores.items() if store != earlier}
            self._stores[connection.endpoint], self._passed = connection.store, b""

    def advance(self, connection: Connection, connections: list[Connection], time: float) -> str | None:
        """Return why acquires must not be sent to this standalone server, if that is known."""
        store = connection.store
        if store != self._surveyed:
            self._surveyed, self.ends_at, self._dialled = store, time + DIAL_HEAD_START, set()
        others = [each for each in self._directory.listed() if each.differs(connection.endpoint)]
        for other in others:
            if self._stores.get(other, store) != store:
                return (
                    f"{connection.endpoint.numeric} is a standalone server, and {other.numeric} is another server, so "
                    "both could grant the same key; list only one of them, or make them one cluster "
                    "(ticketd serve --cluster)"
                )
        unmet = {each for each in others if each not in self._stores}
        dialling = unmet & {each.endpoint for each in connections if not each.ready}
        for endpoint in unmet - dialling - self._dialled:
            self._dial(endpoint)
            self._dialled.add(endpoint)
            dialling.add(endpoint)
        if time >= self.ends_at or not (dialling or self._directory.awaits_first_lookup()):
            self._passed = store
        return None
