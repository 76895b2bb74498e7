"""How the loss of a lock interrupts an `async with` block."""

import asyncio
import inspect
import types


class Canceller:
    """Cancels the current task, and tells that cancellation from others, as asyncio.timeout does."""

    def __init__(self, block: types.FrameType) -> None:
        task = asyncio.current_task()
        assert task
        self.armed = True
        self.generator = _bare_generator(block)
        self.task = task
        self._earlier = task.cancelling()
        self._fired = False

    def cancel(self, message: str) -> None:
        self._fired = self.task.cancel(message)

    def is_abandoned(self) -> bool:
        """Report whether the task can never go on, because its loop was closed. Any thread may ask."""
        return self.task.get_loop().is_closed() and not self.task.done()

    def disarm(self) -> bool:
        """Return whether this, and nothing else, has cancelled the task."""
        self.armed = False
        return self._fired and self.task.uncancel() <= self._earlier


def _bare_generator(frame: types.FrameType) -> str | None:
    """Return the name of the asynchronous generator that frame runs, unless it serves as a context manager."""
    if not frame.f_code.co_flags & inspect.CO_ASYNC_GENERATOR:
        return None
    if frame.f_back and frame.f_back.f_code.co_name == "__aenter__":
        return None
    return frame.f_code.co_qualname
