"""Serves each request in a process of a multiprocessing pool. Arguments: the start method and a listening socket."""

import http.server
import multiprocessing
import signal
import socket
import sys

import jobs

from ticketlock import lock


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        pid = pool.apply(jobs.locked if self.path == "/locked" else jobs.unlocked)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(str(pid).encode())


if __name__ == "__main__":
    # The children must neither release the parent's lock nor disturb its renewal, or the program fails at its end.
    with lock("parent", lease=jobs.LEASE), multiprocessing.get_context(sys.argv[1]).Pool(3) as pool:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, bind_and_activate=False)
        server.socket = socket.socket(fileno=int(sys.argv[2]))
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            server.serve_forever()
        except KeyboardInterrupt:
            pool.close()
            pool.join()
