"""A fence without the function: the token is kept in the rows that it protects. See column.sql."""

from contextlib import contextmanager

from psycopg.pq import TransactionStatus
from ticketlock import LockLost, lock

CLAIM = "UPDATE accounts SET token = %(token)s WHERE name = %(name)s AND token <= %(token)s RETURNING balance"
WRITE = "UPDATE accounts SET balance = %(balance)s WHERE name = %(name)s AND token = %(token)s RETURNING balance"


class StaleToken(Exception):
    """A newer holder has claimed the row, or there is no such row."""


def slow_work():
    """Stands for whatever takes time, such as a call to another service."""


@contextmanager
def transaction(conn):
    with conn.transaction():
        conn.execute("SET LOCAL idle_in_transaction_session_timeout = '10s'")
        conn.execute("SET LOCAL lock_timeout = '30s'")
        yield


def update(conn, statement, **values):
    row = conn.execute(statement, values).fetchone()
    if row is None:
        raise StaleToken(values["name"])
    return row[0]


def transfer(conn, source, target, amount):
    if conn.info.transaction_status != TransactionStatus.IDLE:  # conn is a psycopg connection
        raise RuntimeError("the claim must be committed, but a transaction is already open")
    names = sorted([source, target])  # one order for everybody, so that row locks cannot deadlock
    committed = False
    try:
        with lock(f"account/{source}", f"account/{target}", lease=30) as held:
            with transaction(conn):
                balances = {name: update(conn, CLAIM, name=name, token=held.token) for name in names}
            slow_work()
            balances[source] -= amount
            balances[target] += amount
            with transaction(conn):
                for name in names:
                    update(conn, WRITE, name=name, token=held.token, balance=balances[name])
            committed = True
    except LockLost:
        if not committed:
            raise
