"""What an acquire or a renewal with a holder ID returns."""

import dataclasses


@dataclasses.dataclass(frozen=True, slots=True)
class Receipt:
    """What a holder ID held when acquire_as or renew_as returned.

    It is only a value: nothing renews the lock, and nothing tells you when it ends.

    Attributes:
        token: The fencing token. Each acquire_as gets a new one, and the one before no longer renews or releases.
        keys: All keys of the lock, sorted.
        names: The caller's name for each of the keys. A key that the caller has not named is its own name.
        place: A number below the limit that no other holder has. None unless the lock has one key and a limit above 1.
        remaining: Seconds for which the lock was guaranteed when the call returned, unless somebody releases it.
            It does not count down. It can be more than this call has asked for, because no call shortens a lease.
        entered_again: Another call with this ID has got or renewed the lock too. It is False after renew_as.
    """

    token: int
    keys: tuple[str, ...]
    names: tuple[str, ...]
    place: int | None
    remaining: float
    entered_again: bool
    # The limit of the acquire, for the fence. A server does not tell a renewal, whose receipt counts as exclusive.
    _limit: int = dataclasses.field(default=1, repr=False)
