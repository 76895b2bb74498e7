"""The context manager and decorator: it starts and stops a hold, and tells the block of a loss."""

import contextlib
import contextvars
import functools
import inspect
import sys
import threading
import warnings
from collections.abc import AsyncGenerator, Callable, Generator
from typing import TYPE_CHECKING, Any, Self, TypeVar, cast

from . import _wire as wire
from ._claim import Claim, Duration, bounded_seconds, make_claim, to_seconds
from ._client import Client, default_client
from ._errors import AuthFailed, LockError, LockLost, Unavailable
from ._flag import Flag
from ._green import current_hub, hub_for_callbacks
from ._hold import RETRY_TIME, Hold
from ._keeper import current_keeper

if TYPE_CHECKING:
    from ._cancelling import Canceller  # otherwise only for `async with`, because importing asyncio imports ssl

# How long a failing or interrupted caller waits for its lock to be released. The attempt goes on without it.
HURRIED_EXIT_TIME = 1.0
# How long a caller waits for the warning that its release has failed, which would be lost if the process ended.
WARNING_TIME = 0.25

Function = TypeVar("Function", bound=Callable[..., Any])

_RUNS_LATER = (Generator, AsyncGenerator, contextlib.ContextDecorator, contextlib.AsyncContextDecorator)

_decorating: contextvars.ContextVar["Lock"] = contextvars.ContextVar("ticketlock")


def lock(
    *keys: str,
    wait: Duration | None = None,
    lease: Duration = 30,
    limit: int = 1,
    shared: bool = False,
    note: str | None = None,
    at_least: Duration = 0,
    client: Client | None = None,
) -> "Lock":
    """Hold a lock for one `with` or `async with` block, or for each call of a decorated function.

    The lease is renewed meanwhile. If the lock is lost, the statement raises LockLost. An `async with`
    block is cancelled at once. A plain block runs on until it ends or calls Lock.check or Lock.sleep.

    Args:
        keys: 1 to 16 keys, which are granted all together. A key that is given twice counts once.
        wait: Seconds until LockTimeout is raised. 0 tries once, and None waits without limit.
        lease: Seconds for which the lock outlives a holder that has died or is cut off.
        limit: How many may hold the key at once, as a semaphore.
        shared: Take a read lock, which any number can hold together.
        note: What listings and others' errors show as the holder. Default: program, host and process ID.
        at_least: Seconds from the grant for which the key stays held, even if the block ends sooner.
        client: The servers to use. Default: those in TICKET_ADDR, or 127.0.0.1:5225.
    """
    return Lock(make_claim(keys, wait, lease, limit, shared, note, at_least), client)


def current_lock() -> "Lock":
    """Return the lock of the innermost running function that is decorated with @lock(...)."""
    if (held := _decorating.get(None)) is None:
        raise RuntimeError("current_lock() works only while a function that is decorated with @lock(...) runs")
    return held


class _Entered(dict[str, Hold]):
    """A lock's hold, once it has one. One call of setdefault decides which thread gets to enter.

    The finalizer is here and not in Lock, so that dropping a copy of a Lock releases nothing.
    """

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        # A KeyboardInterrupt can strike before the first line of __exit__, and must not leave the lock renewed forever.
        # Nothing is released at exit, though, when daemon threads may still be in their blocks.
        if self and not is_finalizing():
            self["hold"].stop()


class Lock:
    """What lock() returns, and what `as` binds. Any thread may use it during the block."""

    _canceller: "Canceller"

    def __init__(self, claim: Claim, client: Client | None) -> None:
        self._entered = _Entered()
        self._claim = claim
        self._client = client

    @property
    def token(self) -> int:
        """The fencing token, which is higher than that of every earlier grant."""
        return int.from_bytes(self._hold.token)

    @property
    def place(self) -> int | None:
        """A number below the limit that no other holder has. None for a shared lock or several keys."""
        return self._hold.place if self._claim.limit and len(self._claim.keys) == 1 else None

    @property
    def remaining(self) -> float:
        """Seconds for which the lock is guaranteed without another renewal. 0 once it has ended.

        A server that runs with --release-on-disconnect voids this guarantee.
        """
        return self._hold.remaining()

    def check(self) -> None:
        """Raise LockLost unless the lock is still held. This reads the clock and sends no request.

        A server that runs with --release-on-disconnect can end a lock before the clock says so.
        """
        if not self._hold.remaining():
            raise self._lost()

    def sleep(self, seconds: Duration) -> None:
        """Like time.sleep, but raise LockLost as soon as the lock is lost."""
        if not (seconds := to_seconds("seconds", seconds)) >= 0:
            raise ValueError(f"seconds must not be negative: {seconds!r}")
        self.check()
        self._hold.lost.wait(seconds)
        self.check()

    def on_lost(self, callback: Callable[[], object]) -> None:
        """Run callback in a new thread if the lock is lost during the block, or already has been.

        If gevent or eventlet has patched threads, it runs in a new greenlet.
        """
        if hub := hub_for_callbacks():
            self._hold.lost.then(lambda: hub.spawn(callback))
        else:
            thread = threading.Thread(target=callback)
            self._hold.lost.then(functools.partial(self._hold.router.keeper.threads.start, thread))

    def release_after(self, delay: Duration) -> None:
        """End the lock now, but have the server keep others out for delay seconds more.

        If the server is too old for that, this raises Unsupported, and the lock is still held.
        """
        hold, delay = self._hold, bounded_seconds("delay", delay, 0)
        checked, errors = self._check_support()
        checked.wait(RETRY_TIME + HURRIED_EXIT_TIME)
        self._stop_with_delay(delay, errors)
        self._wait_for_release(None)
        if hold.loss:
            raise self._lost()

    async def release_after_async(self, delay: Duration) -> None:
        """Like release_after, for an `async with` block."""
        hold, delay = self._hold, bounded_seconds("delay", delay, 0)
        checked, errors = self._check_support()
        await checked.wait_async(RETRY_TIME + HURRIED_EXIT_TIME)
        self._stop_with_delay(delay, errors)
        await self._wait_for_release_async(None)
        if hold.loss:
            raise self._lost()

    def __call__(self, function: Function) -> Function:
        """Take a lock like this one for each call of function. current_lock() returns it there."""
        claim, client = self._claim, self._client
        no_generator = f"{claim} cannot decorate a generator, whose body runs only after the call returns"
        if _is_generator_function(function):
            raise TypeError(no_generator)
        # Another decorator may run the generator to its end, or hand it on, as @contextmanager does.
        wraps_generator = _is_generator_function(inspect.unwrap(function))

        def covered(result: Any) -> Any:
            if wraps_generator and isinstance(result, _RUNS_LATER):
                raise TypeError(no_generator)
            return result

        def locked(*args: Any, **kwargs: Any) -> Any:
            with Lock(claim, client) as held:
                outer = _decorating.set(held)
                try:
                    result = function(*args, **kwargs)
                finally:
                    _decorating.reset(outer)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError(f"{claim} would not cover the coroutine that {function!r} returns: use `async def`")
            return covered(result)

        async def locked_async(*args: Any, **kwargs: Any) -> Any:
            async with Lock(claim, client) as held:
                outer = _decorating.set(held)
                try:
                    result = await function(*args, **kwargs)
                finally:
                    _decorating.reset(outer)
            return covered(result)

        asynchronous = inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(type(function).__call__)
        return cast(Function, functools.wraps(function)(locked_async if asynchronous else locked))

    def __bool__(self) -> bool:
        if not self._entered:
            advice = "use it in a `with` statement, and catch LockTimeout"
            warnings.warn(f"{self._claim} is always true and has locked nothing: {advice}", RuntimeWarning, 2)
        return True

    def __enter__(self) -> Self:
        hold = self._new_hold()
        try:
            hold.router.keeper.log.hub = hub_for_callbacks()
            hold.start(may_block=not current_hub())
            hold.decided.wait()
            self._check_grant()
            return self
        except BaseException:
            hold.stop()
            hold.finished.wait(self._withdrawal_time())
            self._wait_for_keeper()
            raise

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            hold = self._hold
            hold.keep_for(0)
            may_wait = hold.router.keeper.can_serve_caller()
            hold.stop(may_block=may_wait and not current_hub())
        except BaseException:  # raised by a signal handler
            self._hold.keep_for(0)
            self._hold.stop()
            raise
        if not hold.inherited():
            if may_wait:
                self._wait_for_release(error)
                self._wait_for_keeper()
            self._report_loss(error)

    async def __aenter__(self) -> Self:
        from ._cancelling import Canceller

        canceller = Canceller(sys._getframe(1))
        hold = self._new_hold()
        try:
            hold.router.keeper.log.hub = hub_for_callbacks()
            hold.is_abandoned = canceller.is_abandoned
            hold.start(may_block=False)
            await hold.decided.wait_async()
            self._check_grant()
            self._canceller = canceller
            hold.lost.then_on_this_loop(functools.partial(_interrupt, canceller, self._claim, hold))
            return self
        except BaseException:
            hold.stop()
            if not canceller.is_abandoned():  # otherwise its coroutine is being destroyed, and cannot await
                await hold.finished.wait_async(self._withdrawal_time())
                self._wait_for_keeper()
            raise

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        hold = self._hold
        hold.keep_for(0)
        hold.stop()
        cancelled = self._canceller.disarm() and isinstance(error, sys.modules["asyncio"].CancelledError)
        if not hold.inherited():
            if not self._canceller.is_abandoned():
                await self._wait_for_release_async(error)
                self._wait_for_keeper()
            self._report_loss(None if cancelled else error)

    @property
    def _hold(self) -> Hold:
        if not self._entered:
            raise RuntimeError(f"{self._claim} is not acquired: use it in a `with` statement")
        return self._entered["hold"]

    def _new_hold(self) -> Hold:
        if not current_keeper().can_serve_caller():
            raise RuntimeError(f"{self._claim} cannot be taken in a finalizer, such as __del__: nothing could renew it")
        # The default client is looked up only now, so that importing a decorated function reads no settings.
        hold = Hold(self._claim, (self._client or default_client())._router())
        if self._entered.setdefault("hold", hold) is not hold:
            raise RuntimeError(f"{self._claim} has been used: call lock() for each `with` statement")
        return hold

    def _check_grant(self) -> None:
        if error := self._hold.error:
            raise error
        self.check()  # a pause, or a busy event loop, may have left the grant waiting

    def _check_support(self) -> tuple[Flag, list[LockError | None]]:
        """Ask whether the server can release later. Once the flag is set, the list has one item: None, or why not."""
        self.check()
        checked, errors = Flag(), list[LockError | None]()

        def on_result(error: LockError | None) -> None:
            errors.append(error)
            checked.set()

        if self._hold.rules >= wire.RULES_RELEASE_LATER:
            on_result(None)
        else:
            self._hold.check_support(on_result)
        return checked, errors

    def _stop_with_delay(self, delay: float, errors: list[LockError | None]) -> None:
        if not errors:  # the request was forgotten when memory ran out
            raise Unavailable("no lock server is available (no response)")
        if errors[0]:
            raise errors[0]
        self._hold.keep_for(delay)
        self._hold.stop()

    def _withdrawal_time(self) -> float:
        # After these errors, no server is likely to answer.
        return 0 if isinstance(self._hold.error, Unavailable | AuthFailed) else HURRIED_EXIT_TIME

    def _release_time(self, error: BaseException | None) -> float:
        return HURRIED_EXIT_TIME if error or self._hold.loss else RETRY_TIME + HURRIED_EXIT_TIME

    def _wait_for_release(self, error: BaseException | None) -> None:
        hold = self._hold
        if not hold.finished.is_set:
            hold.finished.wait(self._release_time(error))
        if hold.reported is not hold.finished:
            hold.reported.wait(WARNING_TIME)

    async def _wait_for_release_async(self, error: BaseException | None) -> None:
        hold = self._hold
        await hold.finished.wait_async(self._release_time(error))
        if hold.reported is not hold.finished:
            await hold.reported.wait_async(WARNING_TIME)

    def _wait_for_keeper(self) -> None:
        """In a process that is about to be forked from C, wait until the keeper's thread has ended."""
        router = self._hold.router
        if not router.lingers and not router.active and router.keeper.ticking <= {router}:
            router.keeper.ended.wait(HURRIED_EXIT_TIME)

    def _report_loss(self, error: BaseException | None) -> None:
        if self._hold.loss and not isinstance(error, LockLost):
            if error is None:
                raise self._lost()
            error.add_note(str(self._lost()))

    def _lost(self) -> LockLost:
        hold = self._hold
        if hold.inherited():
            return LockLost(f"{self._claim} belongs to the parent process")
        lost = LockLost(f"{self._claim} is lost: {hold.loss or 'its block has ended, or has released it'}")
        if hold.loss_cause:
            lost.__cause__ = hold.loss_cause
        return lost


def _is_generator_function(function: object) -> bool:
    called = function, type(function).__call__
    return any(inspect.isgeneratorfunction(each) or inspect.isasyncgenfunction(each) for each in called)


def _interrupt(canceller: "Canceller", claim: Claim, hold: Hold) -> None:
    if not canceller.armed:
        return
    message = f"{claim} is lost: {hold.loss}"
    if canceller.generator:
        hold.router.keeper.log.warn(
            f"{claim} was lost in the asynchronous generator {canceller.generator}. If that is paused at a `yield`, "
            "the task that consumes it gets CancelledError, not LockLost: take the lock around the `async for` instead"
        )
    canceller.cancel(message)
