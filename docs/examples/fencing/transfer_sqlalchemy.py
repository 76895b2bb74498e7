"""The fence for SQLAlchemy's ORM, on an engine that uses psycopg 3."""

import logging
from contextlib import contextmanager

from sqlalchemy import BigInteger, event, select, update
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column
from ticketlock import LockLost, lock
from ticketlock.psycopg import fence


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"
    name: Mapped[str] = mapped_column(primary_key=True)
    balance: Mapped[int] = mapped_column(BigInteger)


def slow_work():
    """Stands for whatever takes time, such as a call to another service."""


class FencedSession(Session):
    committed = False


@event.listens_for(FencedSession, "after_commit", insert=True)  # the first listener, so no other can fail before it
def note_commit(session):
    """Do not ask txid_status() instead: after a crash, PostgreSQL gives a lost transaction's ID to another."""
    session.committed = not session.in_nested_transaction()


@contextmanager
def psycopg_connection(session):
    connection = session.connection()
    conn = connection.connection.driver_connection
    try:
        yield conn
    finally:
        if conn.broken:  # or SQLAlchemy's rollback would fail, and hide the reason
            connection.invalidate()


def transaction_id(session):
    """Fails if the transaction is aborted. A prepared statement would fail behind an older PgBouncer."""
    with psycopg_connection(session) as conn:
        return conn.execute("SELECT txid_current()", prepare=False).fetchone()


def fenced(engine, held, work=lambda session: None):
    """Run work in a fenced transaction of a new session, commit, and return its result. It may run more than once."""
    while True:
        finished = False
        # Expired objects would be read again after the commit, without the fence.
        session = FencedSession(engine, expire_on_commit=False)
        try:
            with session, session.begin():
                with psycopg_connection(session) as conn:
                    fence(conn, held)
                began = transaction_id(session)
                result = work(session)
                if transaction_id(session) != began:
                    raise RuntimeError("the work has ended the fenced transaction")
                finished = True
                return result
        except Exception as error:
            if finished and session.committed:  # a caller that got an exception might repeat the work
                logging.exception("the fenced work is committed, but something failed afterwards, such as a listener")
                return result
            if getattr(getattr(error, "orig", error), "sqlstate", None) != "40001":
                raise


def transfer(engine, source, target, amount):
    def read(session):
        return {each.name: each.balance for each in session.scalars(select(Account).where(both))}

    def write(session):
        session.execute(update(Account), [{"name": name, "balance": balance} for name, balance in balances.items()])

    both = Account.name.in_([source, target])
    committed = False
    try:
        with lock(f"account/{source}", f"account/{target}", lease=30) as held:
            fenced(engine, held)  # the claim
            balances = fenced(engine, held, read)
            slow_work()
            balances[source] -= amount
            balances[target] += amount
            fenced(engine, held, write)
            committed = True
    except LockLost:
        if not committed:
            raise
