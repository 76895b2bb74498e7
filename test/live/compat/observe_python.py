"""Prints the facts of the package ticketlock for python_test.go, one "subject => value" a line."""

import asyncio
import importlib
import inspect
import sys
from collections.abc import Callable
from unittest import mock

import ticketlock
from ticketlock import Client, lock

PROTOCOL_METHODS = {"__enter__", "__exit__", "__aenter__", "__aexit__"}


def fact(subject: str, value: object) -> None:
    print(f"{subject} => {value}")


def observe_function(name: str, function: Callable[..., object]) -> None:
    """Each parameter is a fact of its own, so that an optional one can be added."""
    fact(name, "coroutine function" if inspect.iscoroutinefunction(function) else "function")
    required = []
    for position, p in enumerate(inspect.signature(function).parameters.values()):
        by_name = p.kind in (p.KEYWORD_ONLY, p.VAR_KEYWORD)
        fact(f"{name}({p.name})", p.kind.name if by_name else f"{p.kind.name} at {position}")
        if p.default is not p.empty:
            fact(f"{name}({p.name})", "default function" if inspect.isfunction(p.default) else f"default {p.default!r}")
        elif p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD):
            required.append(p.name)
    fact(f"{name} requires", required)


def observe_class(name: str, cls: type) -> None:
    for base in cls.__mro__[1:]:
        fact(name, f"subclass of {base.__name__}")
    for attribute, member in inspect.getmembers(cls):
        if attribute in PROTOCOL_METHODS:
            fact(f"{name}.{attribute}", "defined")
        elif attribute.startswith("_"):
            continue
        elif isinstance(member, property):
            fact(f"{name}.{attribute}", "property")
        elif inspect.isfunction(member):
            observe_function(f"{name}.{attribute}", member)


def observe_api() -> None:
    for name in sorted(ticketlock.__all__):
        exported = getattr(ticketlock, name)
        if inspect.isclass(exported):
            observe_class(name, exported)
        elif inspect.isfunction(exported):
            observe_function(name, exported)
    observe_function("Client()", Client)  # users get a Lock from lock(), and never construct one


def outcome(attempt: Callable[[], ticketlock.Lock]) -> str:
    try:
        with attempt():
            return "granted"
    except (ticketlock.LockError, ValueError) as error:
        return type(error).__name__


async def observe_async() -> None:
    async with lock("async") as held:
        fact("async with: token", held.token)


def observe_use() -> None:
    with lock("a", "b") as held:
        fact("with: token", held.token)
        fact("with: place of a set", held.place)
        fact("a key of a held set", outcome(lambda: lock("b", wait=0)))
    fact("remaining after the block", float(held.remaining))
    with lock("gpu", limit=2) as first, lock("gpu", limit=2) as second:
        fact("places of a semaphore", [first.place, second.place])
    with lock("doc", shared=True):
        fact("a second reader", outcome(lambda: lock("doc", shared=True, wait=0)))
    asyncio.run(observe_async())
    fact("no key", outcome(lock))
    fact("a wrong secret", outcome(lambda: lock("a", client=Client(secret="wrong"))))


def observe_refusal() -> None:
    with lock("job", note="first", at_least=3600):
        pass
    try:
        with lock("job", wait=0):
            fact("a key within at_least", "granted")
    except ticketlock.LockTimeout as error:
        for name, value in (("LockTimeout", error), ("Holder", error.holder)):
            for attribute in dir(value):
                if not attribute.startswith("_") and not hasattr(Exception, attribute):
                    fact(f"{name}.{attribute}", type(getattr(value, attribute)).__name__)


def observe_plugin() -> None:
    """A stand-in for pytest, which need not be installed, collects the fixtures."""

    def fixture(function: Callable[..., object] | None = None, **_: object) -> object:
        if function is None:
            return fixture
        if not function.__name__.startswith("_"):
            fact(f"pytest fixture {function.__name__}", "defined")
        return function

    sys.modules["pytest"] = mock.MagicMock(fixture=fixture)
    plugin = importlib.import_module("pytest_ticketlock")
    for name in plugin.__all__:
        observe_class(f"pytest_ticketlock.{name}", getattr(plugin, name))


def observe_fences() -> None:
    """Stand-ins for Django and psycopg, which need not be installed, let their modules be imported."""
    for library in ("django", "django.db", "psycopg", "psycopg.pq", "psycopg.rows"):
        sys.modules[library] = mock.MagicMock()
    for module in map(importlib.import_module, ("ticketlock.django", "ticketlock.psycopg")):
        for name in module.__all__:
            observe_function(f"{module.__name__}.{name}", getattr(module, name))


def observe_max_lease() -> None:
    try:
        with lock("job", lease=3600):
            fact("a lease above the limit", "granted")
    except ticketlock.LeaseTooLong as error:
        fact("a lease above the limit", "LeaseTooLong")
        fact("LeaseTooLong.max_lease", float(error.max_lease))


def observe_jobs() -> None:
    receipt = ticketlock.acquire_as("job", "a", "b", take=1, lease=3600)
    for attribute in dir(receipt):
        if not attribute.startswith("_"):
            fact(f"Receipt.{attribute}", type(getattr(receipt, attribute)).__name__)
    with lock("a", "b", take=1) as held:
        fact("the keys of two holders in a pool", sorted([*receipt.keys, *held.keys]))
    fact("renew_as keeps the token", ticketlock.renew_as("job", "a", "b", lease=3600).token == receipt.token)
    fact("acquire_as enters again", ticketlock.acquire_as("job", "a", "b", take=1, lease=3600).entered_again)
    fact("release_as, twice", [ticketlock.release_as("job", "a", "b") for _ in range(2)])


if "--fences" in sys.argv:
    observe_fences()
elif "--jobs" in sys.argv:
    observe_jobs()
elif "--max-lease" in sys.argv:
    observe_max_lease()
elif "--plugin" in sys.argv:
    observe_plugin()
else:
    observe_api()
    observe_use()
    observe_refusal()
