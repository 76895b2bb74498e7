"""The client in the servers and task queues that Python services run in. The applications are in apps/."""

import concurrent.futures
import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import time

import celery
import pytest
from helpers import PATIENCE, get, redis_server, until

LEASE = 3  # as in apps/jobs.py
JOBS = 3


class Trial:
    """Runs an application, and judges it by the lock server's listing and by the journal that its jobs write."""

    def __init__(self, folder, lock_server):
        self.folder, self.lock_server = folder, lock_server

    @contextlib.contextmanager
    def running(self, command, env=None, **options):
        """The program must end cleanly at SIGTERM, and must not have printed an exception."""
        log = self.folder / f"{pathlib.Path(command[0]).name}.log"
        apps = str(pathlib.Path(__file__).with_name("apps"))
        env = os.environ | {"PYTHONPATH": apps, "HOME": str(self.folder)} | (env or {})
        with log.open("w") as output:
            process = subprocess.Popen(
                command, cwd=self.folder, env=env, stdout=output, stderr=output, start_new_session=True, **options
            )
        try:
            yield
            process.terminate()
            assert process.wait(PATIENCE) == 0
            for trouble in "Traceback", "SIGKILL", "NO MERCY":  # the last two are said of a worker that does not end
                assert trouble not in log.read_text()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            print(log.read_text())

    def check_site(self, command):
        """Check a web server. {fd} in its command line stands for a listening socket."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            fd, address = listener.fileno(), f"127.0.0.1:{listener.getsockname()[1]}"
            with self.running(command.format(fd=fd, python=sys.executable).split(), pass_fds=[fd]):
                listener.close()
                self.check(lambda name: get(address, f"/{name}"))

    def check(self, call):
        """call(name) runs a function of apps/jobs.py in the application, and returns the ID of the process."""
        call("unlocked")
        with concurrent.futures.ThreadPoolExecutor(JOBS) as threads:
            try:
                jobs = [threads.submit(call, "locked")]
                token = until(self.journal)[0][1]
                jobs += [threads.submit(call, "locked") for _ in range(JOBS - 1)]
                self.check_renewal(token)  # while the holder blocks in C
                (self.folder / "yield").touch()
                self.check_renewal(token)  # while it sleeps in the framework's way
                assert self.holders()[0]["waiters"] > 0, "nobody competed for the lock"
            finally:
                (self.folder / "yield").touch()
                (self.folder / "finish").touch()
            former_holders = {job.result() for job in jobs}

        tokens = sorted({token for _, token in self.journal()})
        assert len(tokens) == JOBS
        assert self.journal() == [(event, token) for token in tokens for event in ("begin", "end")]
        until(lambda: not self.holders())
        until(lambda: call("unlocked") in former_holders)

    def check_renewal(self, token):
        time.sleep(LEASE * 1.2)
        assert [int(holder["token"]) for holder in self.holders()] == [token]

    def holders(self):
        return get(self.lock_server.http_address, "/locks?key=report")

    def journal(self):
        with (self.folder / "journal").open("a+") as journal:
            journal.seek(0)
            return [(event, int(token)) for event, token in map(str.split, journal)]


@pytest.fixture
def trial(tmp_path, lock_server):
    return Trial(tmp_path, lock_server)


@pytest.mark.parametrize("preload", ["", "--preload"])
@pytest.mark.parametrize("worker", ["sync", "gthread --threads=4", "gevent", "eventlet"])
def test_gunicorn(trial, worker, preload):
    trial.check_site(f"gunicorn --bind=fd://{{fd}} --workers=2 --worker-class={worker} {preload} plain_site")


@pytest.mark.parametrize("preload", ["", "--preload --config=python:patch_first"])
def test_django_under_gevent(trial, preload):
    trial.check_site(f"gunicorn --bind=fd://{{fd}} --workers=2 --worker-class=gevent {preload} django_site")


@pytest.mark.parametrize("loading", ["", "--lazy-apps"])
@pytest.mark.parametrize("threads", ["", "--enable-threads", "--threads=2"])
def test_uwsgi(trial, threads, loading):
    trial.check_site(
        f"uwsgi --http-socket=fd://{{fd}} --master --processes=2 --die-on-term --need-app {threads} {loading} "
        f"--virtualenv={sys.prefix} --module=plain_site"
    )


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_multiprocessing(trial, method):
    trial.check_site(f"{{python}} -m pool {method} {{fd}}")


def test_celery(trial):
    def call(name):
        with celery.Celery(broker=broker, backend=broker) as app:  # one of them cannot serve several threads
            return app.send_task(name).get(PATIENCE)

    with redis_server(trial.folder) as url:
        broker = url.replace("unix://", "redis+socket://")
        with trial.running(
            ["celery", "--app=tasks", "worker", "--pool=prefork", "--concurrency=2", "--without-mingle"],
            env={"CELERY_BROKER_URL": broker, "CELERY_RESULT_BACKEND": broker},
        ):
            trial.check(call)
