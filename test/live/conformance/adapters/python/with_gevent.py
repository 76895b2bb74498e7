"""The adapter for gevent. Each call is a greenlet, and a caller cancels by killing it."""

from gevent import monkey

monkey.patch_all()

# ruff: noqa: E402
import json
import os
import sys

import gevent
from blocking import Call, calls
from events import CALLS, LogHandler, get_ready
from gevent.fileobject import FileObjectPosix

log, greenlets, sleep = LogHandler(), dict[int, gevent.Greenlet](), monkey.get_original("time", "sleep")
get_ready(sleep)
for command in map(json.loads, FileObjectPosix(0, "rb")):
    if command["do"] == "exit":
        sys.exit()
    if command["do"] == "block_log":
        log.block()
    elif command["do"] in CALLS:
        greenlets[command["call"]] = gevent.spawn(Call(command, gevent.GreenletExit, sleep).run)
    elif command["do"] == "cancel":
        greenlets[command["call"]].kill(block=False)
    else:
        if command["do"] == "nest":
            greenlets[command["inner"]["call"]] = greenlets[command["call"]]
        calls[command["call"]].tell(command)
os._exit(0)
