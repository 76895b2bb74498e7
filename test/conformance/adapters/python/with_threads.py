"""The adapter for threads. Each call has a thread, and a caller cancels with Ctrl-C.

Only the main thread gets KeyboardInterrupt, so it takes the call whenever it is free.
"""

import json
import os
import queue
import signal
import sys
import threading

from blocking import Call, calls
from events import CALLS, LogHandler, get_ready

for_main_thread: queue.SimpleQueue[Call | None] = queue.SimpleQueue()
on_main_thread: list[Call] = []


def read_commands() -> None:
    for command in map(json.loads, sys.stdin.buffer):
        if command["do"] == "exit":
            for_main_thread.put(None)
            return
        if command["do"] == "block_log":
            log.block()
        elif command["do"] in CALLS:
            call = Call(command, KeyboardInterrupt)
            if on_main_thread:
                threading.Thread(target=call.run).start()
            else:
                on_main_thread.append(call)
                for_main_thread.put(call)
        elif (call := calls[command["call"]]) in on_main_thread and command["do"] == "cancel" and not call.is_working:
            signal.pthread_kill(main_thread, signal.SIGINT)
        else:
            call.tell(command)
    os._exit(0)


signal.signal(signal.SIGINT, signal.default_int_handler)
main_thread, log = threading.get_ident(), LogHandler()
get_ready()
threading.Thread(target=read_commands).start()
while next_call := for_main_thread.get():
    next_call.run(before_end=on_main_thread.clear)
