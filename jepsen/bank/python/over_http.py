"""The teller for the HTTP API. It follows docs/HTTP.md, and cleans up lost grants with call IDs."""

import json
import os
import random
import secrets
import sys
from collections import defaultdict, deque
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from teller import LEASE, WAIT, Database, Order, serve

NODES = os.environ["BANK_HTTP"].split(",")
SECRET = Path(os.environ["TICKET_AUTH_TOKEN_FILE"]).read_text().strip()
PATIENCE = 6  # seconds that an answer may take beyond its wait
LOST_ANSWERS = 0.1  # the share of grants that this teller drops, since real faults rarely hit that moment

# The IDs of the latest calls that got no answer, by key. The grants of older ones have expired.
abandoned: defaultdict[str, deque[str]] = defaultdict(lambda: deque(maxlen=4))


class CallFailed(Exception):
    """The call had no answer, or not the one that was needed."""


def call(route: str, wait: float = 0, **parameters: object) -> tuple[int, dict[str, Any]]:
    """Returns the status, which is 200 or 409, and the body of a random node's answer."""
    body = json.dumps({**parameters, "wait": wait} if wait else parameters)
    headers = {"Authorization": f"Bearer {SECRET}", "Content-Type": "application/json"}
    try:
        with closing(HTTPConnection(random.choice(NODES), timeout=wait + PATIENCE)) as connection:
            connection.request("POST", route, body, headers)
            response = connection.getresponse()
            answer = json.load(response)
    except (OSError, HTTPException) as error:
        raise CallFailed(f"{route}: {error}") from error
    if response.status == 503:
        raise CallFailed(f"{route}: {answer}")
    assert response.status in (200, 409), (route, body, answer)
    return response.status, answer


def acquire_once(key: str, wait: float) -> str | None:
    """Returns the token, or None if the key is held. It releases what abandoned calls were granted."""
    call_id, earlier = secrets.token_hex(16), list(abandoned[key])
    abandoned[key].append(call_id)  # until the answer is here
    status, answer = call("/acquire", wait, key=key, lease=LEASE, call_id=call_id, abandoned=earlier)
    if status == 200 and random.random() < LOST_ANSWERS:
        return None
    abandoned[key].pop()
    for token in answer.get("abandoned_tokens", []):
        print("releasing the abandoned grant", key, token, file=sys.stderr)
        call("/release", key=key, token=token)
    return str(answer["token"]) if status == 200 else None


def acquire(key: str) -> str:
    # The single tries find a grant whose answer was lost, so that the last call does not wait behind it.
    for wait in (0, 0, WAIT):
        if token := acquire_once(key, wait):
            return token
    raise CallFailed("the key stayed held")


def transfer(order: Order, database: Database) -> None:
    token = acquire(order.key)
    try:
        if call("/renew", key=order.key, token=token, lease=LEASE)[0] != 200:
            raise CallFailed("the lock was lost before the work began")
        claim = order.key.encode(), int(token)
        database.transfer(order, int(token), lambda db: db.execute("SELECT ticket_fence(%s, %s)", claim))
    finally:
        status = 200
        with suppress(CallFailed):  # the lease ends by itself
            status, _ = call("/release", key=order.key, token=token)
    if status != 200:
        raise CallFailed("the lock was lost during the work")


serve(transfer, CallFailed)
