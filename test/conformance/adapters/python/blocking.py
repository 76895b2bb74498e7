"""The work of the adapters that use a plain `with` statement."""

import contextlib
import queue
import time
from collections.abc import Callable

from events import Command, WorkFailed, make_lock, obey, send, send_working

import ticketlock


class Call:
    def __init__(self, command: Command, sleep: Callable[[float], object] = time.sleep) -> None:
        self.number = command["call"]
        self.commands: queue.Queue[Command] = queue.Queue()
        self._asked = command
        self._sleep = sleep

    def acquire(self, stack: contextlib.ExitStack) -> ticketlock.Lock:
        keys = self._asked["keys"]
        if self._asked["do"] == "hold_many":
            locks = [stack.enter_context(make_lock(self._asked, key)) for key in keys]
            return locks[0]
        return stack.enter_context(make_lock(self._asked, *keys))

    def work(self, held: ticketlock.Lock, cancellation: type[BaseException]) -> None:
        held.on_lost(lambda: send("interrupted", call=self.number))
        if self._asked["do"] == "hold_many":
            send("working", call=self.number)
        else:
            send_working(self.number, held)
        while True:
            try:
                match command := self.commands.get():
                    case {"do": "finish", "fail": True}:
                        raise WorkFailed("the work has failed")
                    case {"do": "finish"}:
                        return
                    case {"do": "cancel"}:
                        raise cancellation
                    case {"do": "release_later"}:
                        held.release_after(command["ms"] / 1000)
                        send("released", call=self.number)
                    case _:
                        obey(command, held, self._sleep)
            except cancellation:
                send("interrupted", call=self.number)
