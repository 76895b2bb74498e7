"""Runs one of the Python recipes as holder_test.go describes."""

import importlib
import os
import sys
from functools import partial
from urllib.parse import urlsplit


def connect_postgresql():
    import psycopg

    return psycopg.connect(os.environ["DATABASE_URL"])


def connect_sqlalchemy():
    import sqlalchemy

    url = sqlalchemy.make_url(os.environ["DATABASE_URL"])
    return sqlalchemy.create_engine(url.set(drivername="postgresql+psycopg"))


def connect_mysql():
    import pymysql

    url = urlsplit(os.environ["DATABASE_URL"])
    return pymysql.connect(
        host=url.hostname, port=url.port, user=url.username, password=url.password, database=url.path[1:]
    )


def connect_s3():
    import bucket

    return bucket.connect()


def is_refusal(error):
    return type(error).__name__ in ("FencedOff", "StaleToken")


def call_function(transfer, source, target, amount):
    try:
        transfer(source, target, int(amount))
    except Exception as error:
        if is_refusal(error):
            return "refused"
        raise
    return "committed"


def call_view(source, target, amount):
    from django.test import Client

    response = Client().post("/transfer", {"source": source, "target": target, "amount": amount})
    return {200: "committed", 503: "refused"}[response.status_code]


def load_asyncio():
    import asyncio

    import psycopg

    runner, module = asyncio.Runner(), importlib.import_module("transfer_async")
    module.slow_work = partial(asyncio.to_thread, slow_work)
    conn = runner.run(psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"]))
    return partial(call_function, lambda *arguments: runner.run(module.transfer(conn, *arguments)))


def load_batch():
    module, conn = importlib.import_module("batch"), connect_postgresql()
    module.slow_work = slow_work
    lock = module.lock

    def lock_after_pause(*names, **options):
        if names != ("accounts",):
            slow_work()
        return lock(*names, **options)

    if "PAUSE_BETWEEN_LOCKS" in os.environ:
        module.lock = lock_after_pause

    def pay(source, target, amount):
        if "," in source:
            module.collect(conn, source.split(","), target, amount)
        else:
            module.transfer(conn, source, target, amount)

    return partial(call_function, pay)


def load(recipe):
    if recipe == "batch":
        return load_batch()
    if recipe == "django":
        importlib.import_module("mysite.start")
        importlib.import_module("bank.views").slow_work = slow_work
        return call_view
    if recipe == "asyncio":
        return load_asyncio()
    name, connect = {
        "psycopg": ("transfer", connect_postgresql),
        "column": ("transfer_column", connect_postgresql),
        "sqlalchemy": ("transfer_sqlalchemy", connect_sqlalchemy),
        "mysql": ("transfer_mysql", connect_mysql),
        "s3": ("transfer_s3", connect_s3),
    }[recipe]
    module = importlib.import_module(name)
    module.slow_work = slow_work
    return partial(call_function, partial(module.transfer, connect()))


def slow_work():
    print("read", flush=True)
    sys.stdin.readline()


def main():
    transfer = load(sys.argv[1])
    while line := sys.stdin.readline():
        try:
            print(transfer(*line.split()), flush=True)
        except Exception as error:
            print(repr(error), flush=True)


if __name__ == "__main__":
    main()
