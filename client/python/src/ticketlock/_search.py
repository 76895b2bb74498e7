"""The search for the leader: whom to dial next, and when. It does no I/O."""

import math
import os

from ._addresses import Directory, Endpoint
from ._connection import SILENT, Connection, Disconnected

STAGGER = 0.25  # a dial that takes longer goes on, but the next endpoint is dialled beside it
REDIAL_TIME = 1.0  # after this, so is the same endpoint: it may be only that one connection that has stalled
MIN_BACKOFF, MAX_BACKOFF = 0.01, 0.25
WARN_AFTER = 2.0  # an outage that is shorter, such as an election, is not logged


class Search:
    def __init__(self, directory: Directory) -> None:
        self.hint: str | None = None  # who is said to lead
        self.dials: list[Connection] = []  # that carry no requests yet
        self.failures: dict[Endpoint, Disconnected] = {}
        self.next_dial = -math.inf
        self._directory = directory
        self._dialled_at: dict[Endpoint, float] = {}
        self._followed_hint = False
        self._backoff = 0.0
        self._warn_at: float | None = None

    def choose(self, time: float) -> Endpoint | None:
        """Return the endpoint to dial now, if any. Otherwise ask again at next_dial."""
        if time < self.next_dial:
            return None
        self.next_dial = time + STAGGER
        if self._warn_at is None:
            self._warn_at = time + WARN_AFTER
        known = self._directory.endpoints()
        self._dialled_at = {each: self._dialled_at.get(each, -math.inf) for each in known}
        busy = {dial.endpoint for dial in self.dials if time - dial.dialled_at < REDIAL_TIME}
        free = [each for each in known if each not in busy]
        # Hints are followed only to addresses that the user gave, and never twice in a row:
        # where ports are mapped, a hint can name a member that is not the leader every time.
        hinted = [] if self._followed_hint else [each for each in free if each.is_called(self.hint)]
        self._followed_hint, self.hint = bool(hinted), None
        endpoint = min(hinted or free, key=self._dialled_at.__getitem__, default=None)
        if endpoint:
            self._dialled_at[endpoint] = time
        return endpoint

    def failed(self, endpoint: Endpoint, why: Disconnected, time: float) -> None:
        self.failures[endpoint] = why
        self.hint = why.redirect or self.hint
        jitter = 0.5 + os.urandom(1)[0] / 512  # leaves the application's seeded generator alone
        self.next_dial = time + self._backoff * jitter
        self._backoff = min(max(self._backoff * 1.5, MIN_BACKOFF), MAX_BACKOFF)

    def end(self) -> None:
        """The leader has been found, or nobody needs it any more."""
        self.failures.clear()
        self.next_dial, self._backoff, self._followed_hint, self._warn_at = -math.inf, 0, False, None

    def is_hopeless(self) -> bool:
        return not self._directory.errors and all(
            each in self.failures and self.failures[each].misconfigured for each in self._directory.endpoints()
        )

    def deserves_warning(self, time: float) -> bool:
        """Report, once for each search, that it takes long."""
        if self._warn_at is None or time < self._warn_at:
            return False
        self._warn_at = math.inf
        return True

    def _may_lead(self, candidate: Endpoint, follower: Endpoint) -> bool:
        """Report whether candidate may be the leader that follower has named. A leader does not name itself."""
        leader, failure = self.failures[follower].redirect, self.failures.get(candidate)
        shares_name = candidate.address == follower.address and candidate.is_another_machine(follower)
        return candidate.is_called(leader) or (shares_name and (failure is None or failure.redirect != leader))

    def describe(self) -> str:
        known = self._directory.endpoints()
        reasons = {str(dial.endpoint): SILENT.reason for dial in self.dials}
        for endpoint, why in self.failures.items():
            unlisted = why.redirect and not any(self._may_lead(each, endpoint) for each in known)
            reasons[str(endpoint)] = why.reason + (", which is not among the client's addresses" if unlisted else "")
        listed = "; ".join(f"{where}: {reason}" for where, reason in (reasons | self._directory.errors).items())
        return f"no lock server is available ({listed or 'no response'})"
