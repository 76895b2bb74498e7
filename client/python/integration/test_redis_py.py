"""redis-py's own lock tests, from its source distribution, run against ticketlock.redis and a cluster of three.

redis_py/conftest.py puts our class into them. The other slow tests of that class are here too: a failover, an
outage, and test_redis.py with older versions of redis-py.
"""

import contextlib
import importlib.metadata
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
from xml.etree import ElementTree

import pytest
import redis
from cluster import NODES, Cluster
from helpers import NO_REDIS, redis_server, until

import ticketlock.redis
from ticketlock.redis._shared import RENEWED_LEASE

HERE = pathlib.Path(__file__).parent
THEIR_FILES = {"tests/test_lock.py": "test_blocking.py", "tests/test_asyncio/test_lock.py": "test_asyncio.py"}
LEAST_SHARE = 0.85

# The tests that fail, with the reason. Most are in both files, under the same name.
POLLS = "it counts the sleeps between polls, and our lock waits in the server's queue"
FAILING = {
    "test_acquire_sleep_overrides_constructor_sleep": POLLS,
    "test_blocking_timeout": POLLS,
    "test_blocking_timeout_sleep_overrides_constructor_sleep": POLLS,
    "test_context_manager_blocking_timeout": POLLS,
    "test_default_token_is_random_uuid4": "our default token spells out the fencing token",
    "test_reacquire_lock": "it first shortens the lock with PEXPIRE, and a lease is never shortened",
}

# The tests that pass without a server, because they take no lock.
SERVERLESS = {
    "test_blocking",
    "test_extending_unlocked_lock_raises_error",
    "test_lock_class_argument",
    "test_reacquiring_unlocked_lock_raises_error",
    "test_releasing_unlocked_lock_raises_error",
}


def pip(*arguments):
    subprocess.run([sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check", *arguments], check=True)


@pytest.fixture(scope="session")
def their_tests(tmp_path_factory):
    """A folder with their two files, of the installed version, and our conftest.py."""
    folder, version = tmp_path_factory.mktemp("redis-py"), importlib.metadata.version("redis")
    pip("download", "--no-deps", "--no-binary=redis", f"--dest={folder}", f"redis=={version}")
    tests = folder / "tests"
    tests.mkdir()
    with tarfile.open(folder / f"redis-{version}.tar.gz") as archive:
        for theirs, ours in THEIR_FILES.items():
            (tests / ours).write_bytes(archive.extractfile(f"redis-{version}/{theirs}").read())
    (tests / "__init__.py").touch()
    shutil.copy(HERE / "redis_py/conftest.py", tests)
    return tests


@contextlib.contextmanager
def servers(folder):
    """Yield a cluster, and an environment that names only it and a Redis."""
    with Cluster() as cluster, redis_server(folder) as url:
        env = {name: value for name, value in os.environ.items() if not name.startswith("TICKET")}
        leader = cluster.https[cluster.leader()]
        yield cluster, env | {"TICKET_ADDR": ",".join(cluster.addrs), "TICKET_HTTP": leader, "REDIS_URL": url}


def run(file, env, folder):
    """Return the names of the tests that have passed, and the messages of the others by name."""
    report = folder / "report.xml"
    command = ["pytest", "--quiet", "--tb=short", "--asyncio-mode=auto", f"--junit-xml={report}", file]
    subprocess.run(command, cwd=file.parent, env=env | {"PYTHONPATH": str(HERE)})
    cases = list(ElementTree.parse(report).iter("testcase"))
    others = {case.get("name"): case[0].get("message") for case in cases if len(case)}
    return {case.get("name") for case in cases} - others.keys(), others


@pytest.mark.parametrize("file", THEIR_FILES.values())
def test_their_tests_pass(their_tests, file, tmp_path, capsys):
    with servers(tmp_path) as (_, env):
        passed, others = run(their_tests / file, env, tmp_path)
    assert others.keys() == FAILING.keys() & (passed | others.keys())
    total = len(passed) + len(others)
    assert len(passed) >= LEAST_SHARE * total > 0
    with capsys.disabled():
        print(f"\n{file}: {len(passed)} of {total} of redis-py's tests pass. The others:")
        for name in others:
            print(f"  {name}: {FAILING[name]}")


@pytest.mark.parametrize("file", THEIR_FILES.values())
def test_their_tests_fail_without_our_server(their_tests, file, tmp_path):
    with servers(tmp_path) as (cluster, env):
        for node in range(NODES):
            cluster.kill(node)
        passed, others = run(their_tests / file, env | {"LEADER_TIMEOUT": "0.1", "TIME_LIMIT": "3"}, tmp_path)
    assert passed == SERVERLESS & (passed | others.keys())
    assert others
    for name, message in others.items():
        assert "no lock server is available" in message or "still waiting" in message, name


@pytest.mark.parametrize("timeout", [None, 600])
def test_a_lock_survives_a_failover(timeout):
    with Cluster() as cluster:
        ticketlock.set_default_client(ticketlock.Client(cluster.addrs))
        r = redis.Redis.from_url(NO_REDIS)
        with ticketlock.redis.Lock(r, "k", timeout) as lock:
            cluster.kill(cluster.leader())
            cluster.leader()
            assert lock.owned()
            assert not ticketlock.redis.Lock(r, "k").acquire(blocking=False)
        assert not lock.locked()


def test_a_lock_without_a_timeout_survives_an_outage_of_the_whole_cluster(caplog):
    with Cluster() as cluster:
        ticketlock.set_default_client(ticketlock.Client(cluster.addrs))
        r = redis.Redis.from_url(NO_REDIS)
        with ticketlock.redis.Lock(r, "k") as lock:
            for node in range(NODES):
                cluster.kill(node)
            until(lambda: "is lost" in caplog.text)
            for node in range(NODES):
                cluster.start(node)
            cluster.leader()
            assert not ticketlock.redis.Lock(r, "k").acquire(blocking_timeout=RENEWED_LEASE + 1)
            assert lock.owned()
        assert not lock.locked()


@pytest.mark.parametrize("version", ["4.2.0", "4.6.0", "5.2.1", "6.4.0", "7.1.0"])
def test_older_version(version, tmp_path):
    pip("install", "--no-compile", f"--target={tmp_path / 'packages'}", f"redis=={version}")
    env = os.environ | {"PYTHONPATH": f"{tmp_path / 'packages'}:{os.environ['PYTHONPATH']}"}
    is_in_use = f"import redis; assert redis.__version__ == {version!r}"
    subprocess.run([sys.executable, "-c", is_in_use], env=env, check=True)
    command = ["pytest", "--quiet", "-p", "no:cacheprovider", f"--basetemp={tmp_path / 't'}", HERE / "test_redis.py"]
    if version == "4.2.0":  # django-redis passes an argument that this version's Redis.lock does not take
        command += ["-k", "not django"]
    subprocess.run(command, env=env, check=True)
