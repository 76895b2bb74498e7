"""The warning about a lock that ends inside one of Django's atomic blocks, and so before the commit."""

import inspect
import sys
from collections.abc import Callable
from types import FrameType

from ._log import logger

# The packages through which an application ends a lock. ticketlock.redis.Lock inherits its release from redis-py.
_LIBRARIES = ("ticketlock", "contextlib", "redis")

_warned: dict[str, object] = {}  # by place in the application's code


def warn_if_in_atomic_block(lock: object, decorated: Callable[..., object] | None = None) -> None:
    """Warn once for each place. That is the decorated function if there is one, because callers are often Django's."""
    if "django.db" not in sys.modules or (alias := _database_in_atomic_block()) is None:
        return
    place, this_call = _place_of_caller() if decorated is None else _place_of_function(decorated), object()
    if _warned.setdefault(place, this_call) is this_call:
        logger.warning(
            "%s ended at %s, inside an atomic block of Django's database %r. The next holder can read before that "
            "commits, and updates can be lost. Take the lock outside of transaction.atomic, and with ATOMIC_REQUESTS "
            "mark the view with transaction.non_atomic_requests",
            lock,
            place,
            alias,
        )


def _database_in_atomic_block() -> object:
    """Return its alias, or None. This neither imports Django, nor loads its settings, nor makes a connection."""
    try:
        if sys.modules["django.conf"].settings.configured:
            for connection in sys.modules["django.db"].connections.all(initialized_only=True):
                if not all(block._from_testcase for block in connection.atomic_blocks):
                    return connection.alias
    except Exception:  # Django is half imported, or is a version with other internals. That must not fail a release.
        pass
    return None


def _place_of_function(function: Callable[..., object]) -> str:
    inner = inspect.unwrap(function)
    code = getattr(inner, "__code__", None)
    return f"{code.co_filename}:{code.co_firstlineno}" if code else type(inner).__qualname__


def _place_of_caller() -> str:
    frame: FrameType = sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__", "").partition(".")[0] in _LIBRARIES:
        frame = frame.f_back
    return f"{frame.f_code.co_filename}:{frame.f_lineno}"
