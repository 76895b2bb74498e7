"""The client beside libraries that cancel its callers, pickle them, or replace the file system."""

import io
import pathlib
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any
from unittest import mock

import anyio
import asgiref.sync
import celery
import django.conf
import django.http
import dramatiq
import dramatiq.brokers.stub
import fastapi.responses
import joblib
import pytest
from helpers import PATIENCE

import ticketlock
from pytest_ticketlock import LockServer

HOUR = 3600
RUNS = 10  # of a program whose release races with its exit

SHORT_JOB = """
import anyio, os, redis.asyncio, sys, ticketlock.redis.asyncio
from ticketlock import *

async def block(work):
    async with lock("job"):
        await work()

async def handle(work):
    held = await acquire_async("job")
    try:
        await work()
    finally:
        await held.release_async()

async def holder_id(work):
    await acquire_as_async("id", "job", lease=3600)
    try:
        await work()
    finally:
        await release_as_async("id", "job")

async def redis_py(work):
    async with redis.asyncio.Redis().lock("job", lock_class=ticketlock.redis.asyncio.Lock):
        await work()

async def main():
    async def work():
        scope.cancel()
        await anyio.sleep_forever()

    with anyio.CancelScope() as scope:
        await globals()[sys.argv[1]](work)
    os._exit(0 if scope.cancelled_caught else 1)

anyio.run(main)
"""

UNDER_PYFAKEFS = """
import asyncio, pathlib, pytest

def write_report():
    from ticketlock import lock

    with lock("report", wait=0):
        pathlib.Path("report").write_text("done")

def test_real(lock_server):
    write_report()

def test_fake(lock_server, fs):
    write_report()
    assert fs.exists("report")

def test_fake_with_asyncio_and_a_loss(fs, lock_server):
    from ticketlock import LockLost, lock

    async def main():
        async with lock("report", wait=0):
            lock_server.force_release("report")
            await asyncio.sleep(60)

    with pytest.raises(LockLost):
        asyncio.run(main())
"""


@pytest.mark.parametrize("form", ["block", "handle", "holder_id", "redis_py"])
def test_a_job_that_anyio_cancels_frees_its_key_before_it_exits(lock_server: LockServer, form: str) -> None:
    for _ in range(RUNS):
        subprocess.run([sys.executable, "-c", SHORT_JOB, form], check=True, timeout=PATIENCE)
        assert ticketlock.inspect("job").holders == 0


def test_anyios_time_limit_works_without_a_server(lock_server: LockServer) -> None:
    async def main() -> None:
        with anyio.fail_after(None) as scope:
            async with ticketlock.lock("job", client=ticketlock.Client(leader_timeout=HOUR)):
                lock_server.stop()
                scope.deadline = anyio.current_time()
                await anyio.sleep_forever()

    began = time.monotonic()
    with pytest.raises(TimeoutError):
        anyio.run(main)
    assert time.monotonic() - began < PATIENCE


def test_joblib_runs_a_decorated_function_in_other_processes(lock_server: LockServer, tmp_path: pathlib.Path) -> None:
    counter = tmp_path / "counter"
    counter.write_text("0")

    @ticketlock.lock("counter")
    def increment() -> int:
        counter.write_text(str(int(counter.read_text()) + 1))
        return ticketlock.current_lock().token

    tokens = joblib.Parallel(n_jobs=3)(joblib.delayed(increment)() for _ in range(200))
    assert int(counter.read_text()) == len(set(tokens)) == 200


def test_joblib_says_why_it_cannot_send_a_held_lock(lock_server: LockServer) -> None:
    with ticketlock.lock("report") as held, pytest.raises(Exception, match="pickle") as raised:
        joblib.Parallel(n_jobs=2)([joblib.delayed(print)(held)])
    assert "pass on its token" in str(raised.value.__cause__)


@pytest.mark.parametrize("tests", ["fake", "real or fake"])
def test_pyfakefs(tmp_path: pathlib.Path, tests: str) -> None:
    """In a process of its own, so that the package can be imported and first used under the fake file system."""
    (tmp_path / "test_app.py").write_text(UNDER_PYFAKEFS)
    subprocess.run([sys.executable, "-m", "pytest", "-q", "-k", tests], cwd=tmp_path, check=True, timeout=PATIENCE)


def test_a_task_that_would_be_run_without_the_lock_is_refused(lock_server: LockServer) -> None:
    def holders() -> int:
        return ticketlock.inspect("job").holders

    broker = dramatiq.brokers.stub.StubBroker
    for register in lambda job: celery.Celery().task(job), lambda job: dramatiq.actor(job, broker=broker()):
        with pytest.raises(TypeError, match="put @lock below"):
            ticketlock.lock("job")(register(holders))
        assert register(ticketlock.lock("job")(holders))() == 1
    assert ticketlock.lock("job")(mock.Mock(side_effect=holders))() == 1


def test_a_response_is_refused_only_if_it_streams_a_generator(lock_server: LockServer) -> None:
    def rows() -> Iterator[bytes]:
        yield b"row"

    async def async_rows() -> AsyncIterator[bytes]:
        yield b"row"

    def view(response: Callable[[Any], object], body: object) -> object:
        return ticketlock.lock("view")(lambda: response(body))()

    if not django.conf.settings.configured:
        django.conf.settings.configure()
    for response in django.http.StreamingHttpResponse, django.http.FileResponse, fastapi.responses.StreamingResponse:
        for body in rows(), async_rows():
            with pytest.raises(TypeError, match="would not cover the generator"):
                view(response, body)
        for finished in [b"row"], io.BytesIO(b"row"):
            assert isinstance(view(response, finished), response)
    assert view(django.http.HttpResponse, rows())
    assert view(fastapi.responses.FileResponse, __file__)


def test_sync_to_async_runs_under_the_lock(lock_server: LockServer) -> None:
    job = ticketlock.lock("job")(asgiref.sync.sync_to_async(lambda: ticketlock.inspect("job").holders))
    assert anyio.run(job) == 1
