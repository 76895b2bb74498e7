"""A batch job that changes hundreds of accounts at once, beside a service whose requests change two.

The lock "accounts" stands for all accounts. A request shares it, and then locks its own accounts. The batch takes it
alone. Both fence the accounts that they touch, so the database refuses whichever of them was overtaken.
"""

from collections.abc import Sequence

from psycopg import Connection
from ticketlock import Covering, Lock, LockLost, lock
from ticketlock.psycopg import fenced


def slow_work() -> None:
    """Stands for whatever takes time, such as a call to another service."""


def transfer(conn: Connection, source: str, target: str, amount: int) -> None:
    """A request of the service. It does not fence "accounts", or all requests would take turns in the database."""
    committed = False
    try:
        with (
            lock("accounts", shared=True, lease=30) as parent,
            lock(f"account/{source}", f"account/{target}", lease=30) as held,
        ):
            parent.check()  # if a batch has taken it meanwhile, this newer token would make the database refuse that
            move(conn, held, [source], target, amount)
            committed = True
    except LockLost:
        if not committed:
            raise


def collect(conn: Connection, sources: Sequence[str], target: str, amount: int) -> None:
    """The batch job. It moves the amount from each of the sources, or from none."""
    committed = False
    try:
        with lock("accounts", lease=30) as held:
            names = [f"account/{name}" for name in (*sources, target)]
            move(conn, Covering(held, *names), sources, target, amount)
            committed = True
    except LockLost:
        if not committed:
            raise


def move(conn: Connection, held: Lock | Covering, sources: Sequence[str], target: str, amount: int) -> None:
    def read() -> dict[str, int]:
        return dict(conn.execute("SELECT name, balance FROM accounts WHERE name = ANY(%s)", [[*sources, target]]))

    def write() -> None:
        with conn.cursor() as cursor:
            rows = [(balance, name) for name, balance in balances.items()]
            cursor.executemany("UPDATE accounts SET balance = %s WHERE name = %s", rows)

    fenced(conn, held)  # the claim
    balances = fenced(conn, held, read)
    slow_work()
    for source in sources:
        balances[source] -= amount
        balances[target] += amount
    fenced(conn, held, write)
