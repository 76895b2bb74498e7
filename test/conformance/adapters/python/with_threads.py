"""The adapter for threads. A caller cancels with Ctrl-C.

Only the main thread gets KeyboardInterrupt, so it does the acquiring whenever it is free.
The work then moves to a thread of its own.
"""

import contextlib
import json
import os
import queue
import signal
import sys
import threading

from blocking import Call
from events import LogHandler, send, send_ended

import ticketlock

for_main_thread: queue.SimpleQueue[Call | None] = queue.SimpleQueue()
on_main_thread: list[Call] = []


def acquire(call: Call) -> None:
    stack = contextlib.ExitStack()
    try:
        held = call.acquire(stack)
    except BaseException as error:
        stack.close()
        free_main_thread(call)
        send_ended(call.number, error, KeyboardInterrupt)
    else:
        free_main_thread(call)
        threading.Thread(target=work, args=(call, stack, held)).start()


def free_main_thread(call: Call) -> None:
    if call in on_main_thread:
        on_main_thread.clear()


def work(call: Call, stack: contextlib.ExitStack, held: ticketlock.Lock) -> None:
    try:
        with stack:
            call.work(held, KeyboardInterrupt)
    except BaseException as error:
        send_ended(call.number, error, KeyboardInterrupt)
    else:
        send_ended(call.number, None, KeyboardInterrupt)


def read_commands() -> None:
    log, calls = LogHandler(), dict[int, Call]()
    send("ready", cannot={})
    for command in map(json.loads, sys.stdin):
        if command["do"] == "exit":
            for_main_thread.put(None)
            return
        if command["do"] == "block_log":
            log.block()
        elif command["do"] in ("call", "hold_many"):
            call = calls[command["call"]] = Call(command)
            if on_main_thread:
                threading.Thread(target=acquire, args=(call,)).start()
            else:
                on_main_thread.append(call)
                for_main_thread.put(call)
        elif command["do"] == "cancel" and calls[command["call"]] in on_main_thread:
            signal.pthread_kill(main_thread, signal.SIGINT)
        else:
            calls[command["call"]].commands.put(command)
    os._exit(0)


signal.signal(signal.SIGINT, signal.default_int_handler)
main_thread = threading.get_ident()
threading.Thread(target=read_commands).start()
while next_call := for_main_thread.get():
    acquire(next_call)
