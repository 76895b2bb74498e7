"""The teller for the Python client's plain `with` block."""

from teller import LEASE, WAIT, Database, Order, serve
from ticketlock import LockError, lock
from ticketlock.psycopg import fence


def transfer(order: Order, database: Database) -> None:
    with lock(order.key, wait=WAIT, lease=LEASE) as held:
        database.transfer(order, held.token, lambda connection: fence(connection, held))


serve(transfer, LockError)
