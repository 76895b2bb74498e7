"""Stands in for ticketlock where a test takes the lock out of a recipe. Everybody is granted at once."""

from contextlib import nullcontext


class Lock(nullcontext["Lock"]):
    def __init__(self, name: str, **options: object) -> None:
        super().__init__(self)

    def check(self) -> None:
        pass


lock = acquire = try_acquire = Lock
