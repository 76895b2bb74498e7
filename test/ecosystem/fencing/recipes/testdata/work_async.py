"""Runs the fence for psycopg's AsyncConnection as work_test.go describes."""

import asyncio
import os
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any

import psycopg
from ticketlock.psycopg import fence_async, fenced_async

from work import serve, throw


async def work(conn: Any, steps: list[str]) -> None:
    for step in steps:
        if step == "raise()":
            throw(LookupError)
        elif step == "stall()":
            await asyncio.sleep(1)
        elif step == "rollback()":
            throw(psycopg.Rollback)
        elif step == "commit()":
            await conn.commit()
        elif step.startswith("try "):
            with suppress(Exception):
                await conn.execute(step.removeprefix("try "))
        else:
            await conn.execute(step)


async def run_case(conn: Any, held: Any, call: str | None, steps: list[str]) -> None:
    if not call:
        await fenced_async(conn, held, partial(work, conn, steps))
        return
    async with conn.transaction() if call == "fence" else nullcontext():
        await fence_async(conn, held)
        await work(conn, steps)


with asyncio.Runner() as runner:
    connection = runner.run(psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"], autocommit=True))
    serve(lambda *case: runner.run(run_case(connection, *case)))
