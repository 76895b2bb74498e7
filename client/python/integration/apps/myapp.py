"""The application that the manual's settings for gunicorn expect: a site, and a scheduler that has a thread."""

import os
import threading
import time
from collections.abc import Callable

LAST_JOB_TIME = 1.5  # longer than the other workers need to find a key free


class Scheduler:
    def __init__(self, token: int) -> None:
        self._token = token
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def shutdown(self) -> None:
        self._stopping.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._stopping.wait(0.05):
            self._record_job()
        time.sleep(LAST_JOB_TIME)
        self._record_job()

    def _record_job(self) -> None:
        with open("journal", "a") as journal:
            journal.write(f"{os.getpid()} {self._token}\n")


start_scheduler = Scheduler


def application(request: dict[str, object], start_response: Callable[..., object]) -> list[bytes]:
    if request["PATH_INFO"] == "/slow":
        open("slow", "w").close()
        while not os.path.exists("finish"):
            time.sleep(0.05)
    start_response("200 OK", [])
    return []
