"""A fence for one object in S3, through conditional writes."""

import json

from botocore.exceptions import ClientError
from ticketlock import LockLost, lock


class StaleToken(Exception):
    """A newer holder has claimed the object."""


def slow_work():
    """Stands for whatever takes time, such as a call to another service."""


def fenced_put(s3, bucket, name, token, data=None):
    """Store data, and return it. Without data, claim the object and return what it has."""
    while True:
        try:
            found = s3.get_object(Bucket=bucket, Key=name)
            stored, condition = json.load(found["Body"]), {"IfMatch": found["ETag"]}
        except s3.exceptions.NoSuchKey:
            stored, condition = {"token": 0, "data": None}, {"IfNoneMatch": "*"}
        if token < stored["token"]:
            raise StaleToken(name)
        document = {"token": token, "data": stored["data"] if data is None else data}
        try:
            s3.put_object(Bucket=bucket, Key=name, Body=json.dumps(document), **condition)
            return document["data"]
        except ClientError as error:  # if somebody else has written meanwhile, look at the token again
            if error.response["Error"]["Code"] not in ("PreconditionFailed", "ConditionalRequestConflict"):
                raise


def transfer(s3, source, target, amount):
    """s3 is a boto3 client."""
    committed = False
    try:
        with lock("accounts", lease=30) as held:
            balances = fenced_put(s3, "bank", "accounts.json", held.token) or {"alice": 100, "bob": 100}
            slow_work()
            balances[source] -= amount
            balances[target] += amount
            fenced_put(s3, "bank", "accounts.json", held.token, balances)
            committed = True
    except LockLost:
        if not committed:
            raise
