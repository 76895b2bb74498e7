"""What the three Python adapters share: the translation between the suite's JSON and the package's API."""

import json
import logging
import os
import time
from collections.abc import Callable
from typing import Any

import ticketlock

Command = dict[str, Any]

ERRORS = {
    ticketlock.LockTimeout: "held",
    ticketlock.LockLost: "lost",
    ticketlock.Unavailable: "unavailable",
    ticketlock.AuthFailed: "secret",
    ticketlock.Unsupported: "unsupported",
}
CAUSES = {"refused the secret": "secret", "no answer from the server": "no_answer", "no longer knows": "not_held"}


class WorkFailed(Exception):
    pass


def send(event: str, **fields: object) -> None:
    os.write(1, json.dumps({"event": event, **fields}).encode() + b"\n")  # one write, so that threads need no mutex


def make_lock(command: Command, *keys: str) -> ticketlock.Lock:
    options: Command = {name: command[name] for name in ("note", "limit", "shared") if name in command}
    options |= {name: command[f"{name}_ms"] / 1000 for name in ("wait", "lease", "at_least") if f"{name}_ms" in command}
    return ticketlock.lock(*keys, **options)


def send_working(call: int, held: ticketlock.Lock) -> None:
    send("working", call=call, token=str(held.token), place=held.place)


def send_ended(call: int, error: BaseException | None, cancellation: type[BaseException]) -> None:
    if error is None:
        send("ended", call=call, errors=[])
        return
    notes = getattr(error, "__notes__", [])
    message = "\n".join([f"{type(error).__name__}: {error}", *notes])
    errors = [(ERRORS | {WorkFailed: "work", cancellation: "cancelled"}).get(type(error), "other")]
    errors += ["lost" for note in notes if " is lost: " in note]
    holder = getattr(error, "holder", None)
    send(
        "ended",
        call=call,
        errors=errors,
        message=message,
        cause=next((cause for words, cause in CAUSES.items() if words in message), ""),
        holder=holder and {"note": holder.note, "held_ms": round(holder.held_for * 1000)},
    )


def obey(command: Command, held: ticketlock.Lock, sleep: Callable[[float], object] = time.sleep) -> None:
    """Carry out one of the commands that never yield to an event loop."""
    call, seconds = command["call"], command.get("ms", 0) / 1000
    if command["do"] == "block":
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            if not command.get("compute"):
                sleep(left)
        send("unblocked", call=call)
        return
    if command["do"] == "check_after_pause":
        before = time.monotonic()
        send("spinning", call=call)
        while (after := time.monotonic()) - before < seconds:
            before = after
    try:
        held.check()
    except ticketlock.LockLost:
        send("checked", call=call, valid=False)
    else:
        send("checked", call=call, valid=True)


class LogHandler(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self._blocked = False
        if "CONFORMANCE_DEFAULT_LOG" not in os.environ:
            logging.getLogger("ticketlock").addHandler(self)

    def block(self) -> None:
        self._blocked = True
        send("log_blocked")

    def emit(self, record: logging.LogRecord) -> None:
        while self._blocked:
            time.sleep(1)
        send("log", message=record.getMessage())
