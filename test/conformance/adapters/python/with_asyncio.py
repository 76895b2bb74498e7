"""The adapter for asyncio. Each call is a task, and a caller cancels that."""

import asyncio
import contextlib
import json
import os
import sys

from events import Command, LogHandler, WorkFailed, make_lock, obey, send, send_ended, send_working

import ticketlock

LONGEST_COMMAND = 2**24


async def run(asked: Command, commands: asyncio.Queue[Command]) -> None:
    call = asked["call"]
    try:
        if asked["do"] == "hold_many":
            async with contextlib.AsyncExitStack() as stack:
                locks = [await stack.enter_async_context(make_lock(asked, key)) for key in asked["keys"]]
                send("working", call=call)
                await work(call, locks[0], commands)
        else:
            async with make_lock(asked, *asked["keys"]) as held:
                send_working(call, held)
                await work(call, held, commands)
    except BaseException as error:
        send_ended(call, error, asyncio.CancelledError)
    else:
        send_ended(call, None, asyncio.CancelledError)


async def work(call: int, held: ticketlock.Lock, commands: asyncio.Queue[Command]) -> None:
    while True:
        try:
            match command := await commands.get():
                case {"do": "finish", "fail": True}:
                    raise WorkFailed("the work has failed")
                case {"do": "finish"}:
                    return
                case {"do": "release_later"}:
                    await held.release_after_async(command["ms"] / 1000)
                    send("released", call=call)
                case _:
                    obey(command, held)
        except asyncio.CancelledError:
            send("interrupted", call=call)


async def main() -> None:
    lines = asyncio.StreamReader(LONGEST_COMMAND)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    log, queues, tasks = LogHandler(), dict[int, asyncio.Queue[Command]](), dict[int, asyncio.Task[None]]()
    send("ready", cannot={})
    async for line in lines:
        command = json.loads(line)
        if command["do"] == "exit":
            return
        if command["do"] == "block_log":
            log.block()
        elif command["do"] in ("call", "hold_many"):
            commands = queues[command["call"]] = asyncio.Queue()
            tasks[command["call"]] = asyncio.create_task(run(command, commands))
        elif command["do"] == "cancel":
            tasks[command["call"]].cancel()
        else:
            queues[command["call"]].put_nowait(command)
    os._exit(0)


asyncio.run(main())
