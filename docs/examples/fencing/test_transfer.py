"""Tests the job "transfer"."""

import os
import subprocess

import pytest
from ticketlock import lock

JOB = ["transfer", "alice", "bob", "10"]
UNDER_THE_LOCK = ["ticket", "run", "account/alice account/bob", "--all", "--", *JOB]


def sql(statement):
    return subprocess.check_output(["psql", os.environ["DATABASE_URL"], "-XAtc", statement], text=True).split()


@pytest.fixture(autouse=True)
def accounts():
    sql("UPDATE accounts SET balance = 100")


def test_transfer(lock_server):
    subprocess.run(UNDER_THE_LOCK, check=True)
    assert sql("SELECT balance FROM accounts ORDER BY name") == ["90", "110"]


def test_a_former_holder_is_refused(lock_server):
    with lock("account/alice") as former:
        stale = {**os.environ, "TICKET_TOKEN": str(former.token)}
    subprocess.run(UNDER_THE_LOCK, check=True)
    late = subprocess.run(JOB, env=stale, capture_output=True, text=True)
    assert late.returncode == 3 and "stale token" in late.stderr
    assert sql("SELECT balance FROM accounts ORDER BY name") == ["90", "110"]
