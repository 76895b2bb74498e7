"""Runs one of the page's Python recipes as holder_test.go describes."""

import importlib
import os
import sys
from functools import partial
from urllib.parse import urlsplit


def connect_postgresql():
    import psycopg

    return psycopg.connect(os.environ["DATABASE_URL"])


def connect_mariadb():
    import pymysql

    url = urlsplit(os.environ["DATABASE_URL"])
    return pymysql.connect(
        host=url.hostname, port=url.port, user=url.username, password=url.password, database=url.path[1:]
    )


def connect_s3():
    import bucket

    return bucket.connect()


def call_function(module, connection, source, target, amount):
    try:
        module.transfer(connection, source, target, int(amount))
    except Exception as error:
        if type(error).__name__ == "StaleToken":
            return "refused"
        raise
    return "committed"


def call_view(source, target, amount):
    from django.test import Client

    response = Client().post("/transfer", {"source": source, "target": target, "amount": amount})
    return {200: "committed", 503: "refused"}[response.status_code]


def load(recipe):
    if recipe == "django":
        importlib.import_module("mysite.start")
        return importlib.import_module("bank.views"), call_view
    name, connect = {
        "psycopg": ("transfer", connect_postgresql),
        "column": ("transfer_column", connect_postgresql),
        "mariadb": ("transfer_mariadb", connect_mariadb),
        "s3": ("transfer_s3", connect_s3),
    }[recipe]
    module = importlib.import_module(name)
    return module, partial(call_function, module, connect())


def slow_work():
    print("read", flush=True)
    sys.stdin.readline()


def main():
    module, transfer = load(sys.argv[1])
    module.slow_work = slow_work
    while line := sys.stdin.readline():
        try:
            print(transfer(*line.split()), flush=True)
        except Exception as error:
            print(repr(error), flush=True)


if __name__ == "__main__":
    main()
