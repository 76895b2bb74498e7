"""Hands the default client's settings to the processes that multiprocessing starts.

A worker that is spawned, or forked by the fork server, has none of its program's memory, and the fork server has the
environment of its own start. So the worker would lock at another server than its program. But multiprocessing copies
a process's `_config` into every child, and pickles it through a pipe if it does not fork.
"""

import dataclasses
import sys
from collections.abc import Callable
from typing import Any, NamedTuple
lazy import multiprocessing
lazy import pickle

from ._settings import Settings

_KEY = "ticketlock"


class Inherited(NamedTuple):
    """What a worker has from its program."""

    addresses: list[str]
    pickled: bytes  # the settings, unless there is a problem
    problem: str

    def load(self) -> Settings:
        if self.problem:
            raise ValueError(
                f"this worker cannot inherit its program's default client, because of {self.problem}: call "
                "set_default_client() in the pool's initializer"
            )
        settings: Settings = pickle.loads(self.pickled)
        return settings


class _Source:
    """It is pickled whenever a worker starts, and arrives as a plain tuple.

    So a worker that never locks neither imports this package nor parses a certificate, and cannot die of that.
    """

    def __init__(self, current_settings: Callable[[], Settings]) -> None:
        self._current_settings = current_settings

    def __reduce__(self) -> tuple[type[tuple[object, ...]], tuple[list[object]]]:
        addresses, pickled, problem = [], b"", ""
        try:
            settings = self._current_settings()
            addresses = settings.addresses
            pickled = pickle.dumps(dataclasses.replace(settings, observer=None))
        except Exception as error:  # the environment is invalid, or the client has an SSLContext
            problem = repr(error)
        return tuple, ([addresses, pickled, problem],)


def pass_on(current_settings: Callable[[], Settings]) -> None:
    """Have later workers inherit what current_settings returns at their start. This forgets what was inherited."""
    process: Any = multiprocessing.current_process()
    process._config[_KEY] = _Source(current_settings)


def inherited() -> Inherited | None:
    """Return what this process has inherited, unless it has called pass_on since."""
    current_process = getattr(sys.modules.get("multiprocessing"), "current_process", None)
    entry = current_process()._config.get(_KEY) if current_process else None
    return Inherited(*entry) if isinstance(entry, tuple) else None
