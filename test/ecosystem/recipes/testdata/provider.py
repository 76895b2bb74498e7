"""An OAuth token endpoint on loopback whose refresh tokens work once."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl

CLIENT = {"client_id": "application", "client_secret": "not a secret"}


class Provider(ThreadingHTTPServer):
    """It first trades "refresh-0" for "access-1" and "refresh-1". Requests wait until `may_answer` is set."""

    request_queue_size = 100

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/token"
        self.may_answer = threading.Event()
        self.received: list[str] = []  # the refresh token of each request
        self.faults: list[str] = []  # for the next requests: "unavailable", "lost answer" or "no lifetime"
        self._refreshes = 0
        self._mutex = threading.Lock()

    def answer(self, form: dict[str, str]) -> tuple[int, object]:
        self.received.append(form["refresh_token"])
        self.may_answer.wait()
        with self._mutex:
            fault = self.faults.pop(0) if self.faults else None
            if fault == "unavailable":
                return 503, {}
            if form != {"grant_type": "refresh_token", "refresh_token": f"refresh-{self._refreshes}", **CLIENT}:
                return 400, {"error": "invalid_grant"}
            self._refreshes += 1
            if fault == "lost answer":
                return 504, {}
            n = self._refreshes
            tokens = {"access_token": f"access-{n}", "refresh_token": f"refresh-{n}"}
            return 200, tokens if fault == "no lifetime" else {**tokens, "expires_in": 3600}


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def do_POST(self) -> None:
        form = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status, body = self.server.answer(dict(parse_qsl(form)))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())
