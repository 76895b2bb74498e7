"""The adapter for gevent. Each call is a greenlet, and a caller cancels by killing it."""

from gevent import monkey

monkey.patch_all()

# ruff: noqa: E402
import contextlib
import json
import os
import sys

import gevent
from blocking import Call
from events import LogHandler, send, send_ended
from gevent.fileobject import FileObjectPosix


def run(call: Call) -> None:
    try:
        with contextlib.ExitStack() as stack:
            call.work(call.acquire(stack), gevent.GreenletExit)
    except BaseException as error:
        send_ended(call.number, error, gevent.GreenletExit)
    else:
        send_ended(call.number, None, gevent.GreenletExit)


log, calls, greenlets = LogHandler(), dict[int, Call](), dict[int, gevent.Greenlet]()
send("ready", cannot={})
for command in map(json.loads, FileObjectPosix(0, "rb")):
    if command["do"] == "exit":
        sys.exit()
    if command["do"] == "block_log":
        log.block()
    elif command["do"] in ("call", "hold_many"):
        call = calls[command["call"]] = Call(command, sleep=monkey.get_original("time", "sleep"))
        greenlets[call.number] = gevent.spawn(run, call)
    elif command["do"] == "cancel":
        greenlets[command["call"]].kill(block=False)
    else:
        calls[command["call"]].commands.put(command)
os._exit(0)
