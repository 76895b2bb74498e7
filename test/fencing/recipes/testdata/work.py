"""Runs the helper "fenced" of one of the page's Python recipes as work_test.go describes."""

import importlib
import json
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

import holder

Actions = dict[str, Callable[[], object]]


def load(recipe: str, autocommit: bool) -> tuple[Callable[..., object], Any, Actions]:
    """Returns the helper, its connection, and the steps that are no statements."""
    if recipe == "django":
        importlib.import_module("mysite.start")
        from django.db import connection, transaction

        actions = {"commit()": transaction.commit, "rollback()": partial(transaction.set_rollback, True)}
        return importlib.import_module("bank.fence").fenced, connection, actions
    if recipe == "mariadb":
        conn = holder.connect_mariadb()
        conn.autocommit(autocommit)
        actions = {"commit()": conn.commit, "rollback()": conn.rollback}
        return partial(importlib.import_module("transfer_mariadb").fenced, conn), conn, actions
    import psycopg

    conn = holder.connect_postgresql()
    conn.autocommit = autocommit
    actions = {"commit()": conn.commit, "rollback()": partial(throw, psycopg.Rollback)}
    return partial(importlib.import_module("fence").fenced, conn), conn, actions


def throw(kind: type[Exception]) -> None:
    raise kind


def work(conn: Any, actions: Actions, steps: list[str], attempts: list[None], *_: object) -> None:
    attempts.append(None)
    if len(attempts) > 2:
        sys.exit(f"the helper keeps repeating {steps}")
    for step in steps:
        if step == "raise()":
            throw(LookupError)
        elif step in actions:
            actions[step]()
        elif step.startswith("try "):
            with suppress(Exception):
                conn.cursor().execute(step.removeprefix("try "))
        else:
            conn.cursor().execute(step)


def main() -> None:
    fenced, conn, actions = load(sys.argv[1], "autocommit" in sys.argv)
    for line in sys.stdin:
        keys, *steps = line.strip().split("|")
        try:
            fenced(json.loads(keys), 1, partial(work, conn, actions, steps, []))
            print("committed", flush=True)
        except Exception as error:
            print("refused" if type(error).__name__ == "StaleToken" else f"failed {error!r}", flush=True)


if __name__ == "__main__":
    main()
