"""The fence for SQLAlchemy's ORM, on an engine that uses psycopg 3."""

import logging

from sqlalchemy import BigInteger, func, select, update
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


def fenced(engine, held, work=lambda session: None):
    """Run work in a fenced transaction of a new session, commit, and return its result. It may run more than once."""
    transaction_id = select(func.txid_current())  # fails if the transaction is aborted
    while True:
        finished = False
        try:
            # Expired objects would be read again after the commit, without the fence.
            with Session(engine, expire_on_commit=False) as session, session.begin():
                fence(session.connection().connection.driver_connection, held)
                began = session.scalar(transaction_id)
                result = work(session)
                if session.scalar(transaction_id) != began:
                    raise RuntimeError("the work has ended the fenced transaction")
                finished = True
                return result
        except Exception as error:
            if finished and is_committed(engine, began):  # a caller that got an exception might repeat the work
                logging.exception("the fenced work is committed, but something failed afterwards, such as a listener")
                return result
            if getattr(getattr(error, "orig", error), "sqlstate", None) != "40001":
                raise


def is_committed(engine, transaction_id):
    with engine.connect() as connection:
        return connection.scalar(select(func.txid_status(transaction_id))) == "committed"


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
