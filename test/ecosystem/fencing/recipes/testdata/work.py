"""Runs one of the blocking fences in Python as work_test.go describes."""

import importlib
import json
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, NoReturn

from ticketlock import Covering, acquire_as, lock, release_as, renew_as

import holder


class Psycopg:
    def __init__(self) -> None:
        self.module = importlib.import_module("ticketlock.psycopg")
        self.conn = holder.connect_postgresql()
        self.conn.autocommit = "autocommit" in sys.argv
        self.execute, self.commit, self.transaction = self.conn.execute, self.conn.commit, self.conn.transaction
        self.rollback = partial(throw, importlib.import_module("psycopg").Rollback)
        self.fence, self.fenced = partial(self.module.fence, self.conn), partial(self.module.fenced, self.conn)

    @contextmanager
    def autocommit(self) -> Iterator[None]:
        before, self.conn.autocommit = self.conn.autocommit, True
        try:
            yield
        finally:
            self.conn.autocommit = before


class Django:
    autocommit = ExitStack  # it is the default

    def __init__(self) -> None:
        if "psycopg2" in sys.argv:
            sys.modules["psycopg"] = None  # Django prefers it
        importlib.import_module("mysite.start")
        from django.db import connection, transaction
        from ticketlock.django import fence, fenced

        self.fence, self.fenced, self.transaction = fence, fenced, transaction.atomic
        self.commit, self.rollback = transaction.commit, partial(transaction.set_rollback, True)
        self.callback = partial(transaction.on_commit, partial(throw, LookupError))
        self.execute = lambda statement: connection.cursor().execute(statement)


class SQLAlchemy:
    def __init__(self) -> None:
        self.engine = holder.connect_sqlalchemy()

    def fenced(self, held: object, work: Callable[[], None]) -> None:
        from sqlalchemy.event import listen

        def in_session(session: Any) -> None:
            self.commit, self.rollback = session.commit, session.rollback
            self.callback = partial(listen, session, "after_commit", lambda _: throw(LookupError))
            self.execute = lambda statement: session.connection().exec_driver_sql(statement)
            work()

        importlib.import_module("transfer_sqlalchemy").fenced(self.engine, held, in_session)


class MySQL:
    def __init__(self) -> None:
        self.conn = holder.connect_mysql()
        self.conn.autocommit("autocommit" in sys.argv)
        self.execute, self.commit, self.rollback = self.conn.query, self.conn.commit, self.conn.rollback

    def fenced(self, keys: object, work: Callable[[], None]) -> None:
        try:
            importlib.import_module("transfer_mysql").fenced(self.conn, keys, 1, lambda _: work())
        finally:
            if not self.conn.cursor().execute("SELECT 1 FROM DUAL WHERE @@wait_timeout = @@global.wait_timeout"):
                sys.exit("the helper has not restored wait_timeout")


def throw(kind: type[Exception]) -> NoReturn:
    raise kind


def work(database: Any, steps: list[str], attempts: list[None]) -> None:
    attempts.append(None)
    if len(attempts) > 2:
        sys.exit(f"the helper keeps repeating {steps}")
    for step in steps:
        if step == "raise()":
            throw(LookupError)
        elif step == "stall()":
            time.sleep(1)
        elif step in ("commit()", "rollback()", "callback()"):
            getattr(database, step.removesuffix("()"))()
        elif step.startswith("try "):
            with suppress(Exception):
                database.execute(step.removeprefix("try "))
        else:
            database.execute(step)


def take_locks(locks: ExitStack, names: list[str], options: dict[str, Any]) -> list[Any]:
    """Return the lock or the receipts with which to run a case."""
    wanted = options.pop("receipts", None)
    if "take" in options:
        locks.enter_context(lock(names[0]))
    for _ in range(options.get("limit", 1) - 1):
        locks.enter_context(lock(*names, **options))
    if not wanted:
        return [locks.enter_context(lock(*names, **options))]
    locks.callback(release_as, "job", *names)
    receipts = {name: acquire_as("job", *names, lease=600, **options) for name in ("first", "again")}
    receipts["renewed"] = renew_as("job", *names, lease=600)
    return [receipts[name] for name in wanted]


def serve(run_case: Callable[[Any, str | None, list[str]], object], takes_keys: bool = False) -> None:
    """Call run_case with the lock, the name of the call and the steps of each line, and print the outcome."""
    for line in sys.stdin:
        keys, *steps = line.strip().split("|")
        wish = json.loads(keys)
        options = wish if isinstance(wish, dict) else {"names": wish}
        names, call = options.pop("names"), options.pop("call", None)
        covering = options.pop("covering", None)
        try:
            with ExitStack() as locks:
                for held in [wish] if takes_keys or isinstance(wish, str) else take_locks(locks, names, options):
                    run_case(Covering(held, *covering) if covering else held, call, steps)
            print("committed", flush=True)
        except Exception as error:
            print("refused" if holder.is_refusal(error) else f"failed {error!r}", flush=True)


def main() -> None:
    database: Any = {"psycopg": Psycopg, "django": Django, "sqlalchemy": SQLAlchemy, "mysql": MySQL}[sys.argv[1]]()

    def run_case(held: object, call: str | None, steps: list[str]) -> None:
        if not call:
            database.fenced(held, partial(work, database, steps, []))
            return
        with database.transaction() if call == "fence" else database.autocommit():
            database.fence(held)
            work(database, steps, [])

    serve(run_case, takes_keys=isinstance(database, MySQL))


if __name__ == "__main__":
    main()
