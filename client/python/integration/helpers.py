"""What the tests in this folder share."""

import contextlib
import http.client
import json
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


@contextlib.contextmanager
def redis_server(folder):
    """Run an empty Redis that listens only on a socket in the folder, and yield its URL."""
    path = folder / "redis"
    command = ["redis-server", "--port", "0", "--unixsocket", path, "--save", ""]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as process:
        try:
            until(path.exists)
            yield f"unix://{path}"
        finally:
            process.kill()
