"""The fence for MySQL and MariaDB through PyMySQL. The database needs mysql.sql or mariadb.sql."""

from contextlib import suppress

import pymysql
from pymysql.constants.SERVER_STATUS import SERVER_STATUS_IN_TRANS
from ticketlock import LockLost, lock

STALE_TOKEN, RECORD_CHANGED, DEADLOCK = 30001, 1020, 1213


class StaleToken(Exception):
    """A newer holder has claimed the key."""


def slow_work():
    """Stands for whatever takes time, such as a call to another service."""


def fenced(conn, keys, token, work=lambda cursor: None, place=0, shared=False):
    """Run work in a fenced transaction, commit, and return its result. It may run more than once."""
    if isinstance(keys, str) or not (keys := sorted(key.encode() for key in keys)):
        raise ValueError("the fence needs a list of one or more keys")
    with conn.cursor() as cursor:
        cursor.execute("SELECT @@wait_timeout")
        (wait_timeout,) = cursor.fetchone()
        cursor.execute("DO 0")  # unlike a SELECT, this updates server_status
        if conn.server_status & SERVER_STATUS_IN_TRANS:
            raise RuntimeError("the fence must come first, but a transaction is already open")
        autocommit = conn.get_autocommit()
        while True:
            conn.autocommit(False)  # or, after a deadlock that the work catches, its next statement would commit
            try:
                # MySQL has no timeout for idle transactions, and one that stalls would block the next holder.
                cursor.execute("SET SESSION wait_timeout = %s", [min(wait_timeout, 10)])
                for key in keys:
                    cursor.execute("CALL ticket_fence(%s, %s, %s, %s)", [key, token, place, shared])
                cursor.execute("SAVEPOINT fenced_transaction")
                result = work(cursor)
                cursor.execute("RELEASE SAVEPOINT fenced_transaction")  # fails if the transaction has ended
                conn.commit()
                return result
            except pymysql.Error as error:
                if error.args[0] == STALE_TOKEN:
                    raise StaleToken(error) from error
                if error.args[0] not in (RECORD_CHANGED, DEADLOCK):
                    raise
            finally:
                with suppress(pymysql.Error):  # a lost connection must not hide the outcome
                    conn.rollback()  # does nothing after the commit
                    conn.autocommit(autocommit)
                    cursor.execute("SET SESSION wait_timeout = %s", [wait_timeout])


def transfer(conn, source, target, amount):
    def read(cursor):
        cursor.execute("SELECT name, balance FROM accounts WHERE name IN (%s, %s)", [source, target])
        return dict(cursor.fetchall())

    def write(cursor):
        for name, balance in balances.items():
            cursor.execute("UPDATE accounts SET balance = %s WHERE name = %s", [balance, name])

    names = [f"account/{source}", f"account/{target}"]
    committed = False
    try:
        with lock(*names, lease=30) as held:
            fenced(conn, held.keys, held.token)  # the claim
            balances = fenced(conn, held.keys, held.token, read)
            slow_work()
            balances[source] -= amount
            balances[target] += amount
            fenced(conn, held.keys, held.token, write)
            committed = True
    except LockLost:
        if not committed:
            raise
