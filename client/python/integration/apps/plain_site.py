"""A WSGI application without a framework."""

import jobs


def application(request, start_response):
    pid = jobs.locked() if request["PATH_INFO"] == "/locked" else jobs.unlocked()
    start_response("200 OK", [])
    return [str(pid).encode()]
