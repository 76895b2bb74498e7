"""The adapter for threads. Each call has a thread, and a caller cancels with Ctrl-C.

Only the main thread gets KeyboardInterrupt, so it does a call's acquiring whenever it can. A watch is closed instead.
"""

import functools
import json
import operator
import os
import queue
import signal
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from blocking import Call, calls
from events import CALLS, Command, LogHandler, get_ready

for_main_thread: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()


def on_main_thread(acquire: Callable[[], Any]) -> Any:
    outcome = Future[Any]()
    for_main_thread.put(functools.partial(settle, outcome, acquire))
    return outcome.result()


def settle(outcome: Future[Any], acquire: Callable[[], Any]) -> None:
    try:
        outcome.set_result(acquire())
    except BaseException as error:
        outcome.set_exception(error)


def suits_main_thread(command: Command) -> bool:
    """It must be free. It must not hold one of the keys either, since only a nested call may wait for itself."""
    keys = set() if "take" in command else set(command.get("keys", []))  # the calls of a pool all name the same keys
    served = (call for call in calls.values() if call.acquirer is on_main_thread and not call.has_ended)
    return all(call.is_working and keys.isdisjoint(call.keys) for call in served)


def is_waiting_on_main_thread(call: Call) -> bool:
    return call.acquirer is on_main_thread and not (call.is_working or call.has_ended)


def read_commands() -> None:
    for command in map(json.loads, sys.stdin.buffer):
        if command["do"] == "exit":
            for_main_thread.put(None)
            return
        if command["do"] == "block_log":
            log.block()
        elif command["do"] in CALLS:
            acquirer = on_main_thread if command["do"] != "watch" and suits_main_thread(command) else operator.call
            threading.Thread(target=Call(command, KeyboardInterrupt, acquirer=acquirer).run).start()
        elif command["do"] == "cancel" and is_waiting_on_main_thread(calls[command["call"]]):
            signal.pthread_kill(main_thread, signal.SIGINT)
        else:
            calls[command["call"]].tell(command)
    os._exit(0)


signal.signal(signal.SIGINT, signal.default_int_handler)
main_thread, log = threading.get_ident(), LogHandler()
get_ready()
threading.Thread(target=read_commands).start()
while job := for_main_thread.get():
    job()
