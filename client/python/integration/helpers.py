"""What the tests in this folder share."""

import contextlib
import http.client
import inspect
import json
import socket
import subprocess
import time

PATIENCE = 60
NO_REDIS = "unix:///nonexistent/redis"


def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition never came true"
        time.sleep(0.02)
    return result


def get(address, path):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        body = response.read()
    assert response.status == 200, body
    return json.loads(body)


class Awaited:
    """Lets a test call a lock for asyncio as it calls a blocking one."""

    def __init__(self, lock, run):
        vars(self).update(_lock=lock, _run=run)

    def __setattr__(self, name, value):
        setattr(self._lock, name, value)

    def __getattr__(self, name):
        attribute = getattr(self._lock, name)
        if not inspect.ismethod(attribute):
            return attribute

        async def call(*args, **kwargs):
            return await attribute(*args, **kwargs)

        return lambda *args, **kwargs: self._run(call(*args, **kwargs))

    def __enter__(self):
        self.__aenter__()
        return self

    def __exit__(self, *error):
        return self.__aexit__(*error)


class RedisServer:
    """A Redis that has its files in the folder, and listens only on a socket there."""

    def __init__(self, folder, *flags):
        self._folder, self._path = folder, folder / "redis"
        self._command = ["redis-server", "--port", "0", "--unixsocket", self._path, "--save", "", *flags]
        self.url = f"unix://{self._path}"

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        self._process = subprocess.Popen(self._command, cwd=self._folder, stdout=subprocess.DEVNULL)
        try:
            until(self._is_ready)
        except BaseException:
            self.kill()
            raise

    def kill(self):
        self._process.kill()
        self._process.wait()

    def _is_ready(self):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(self._path))
            connection.sendall(b"PING\r\n")
            return connection.recv(100).startswith(b"+PONG")
        return False


@contextlib.contextmanager
def redis_server(folder):
    """Run an empty Redis, and yield its URL."""
    with RedisServer(folder) as server:
        yield server.url
