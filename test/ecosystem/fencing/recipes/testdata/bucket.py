"""The test's bucket. As a program, it creates the bucket or prints the balances."""

import json
import os
import sys
from urllib.parse import urlsplit

import boto3
from botocore.config import Config


def connect():
    """Everything is explicit, so that boto3 looks nowhere else for credentials or for a server."""
    url = urlsplit(os.environ["S3_URL"])
    s3 = boto3.client(
        "s3",
        endpoint_url=f"http://{url.hostname}:{url.port}",
        aws_access_key_id=url.username,
        aws_secret_access_key=url.password,
        region_name="us-east-1",
        config=Config(proxies={}, defaults_mode="standard", s3={"addressing_style": "path"}),
    )

    def use_own_bucket(params, **_):
        params["Bucket"] = url.path[1:] + params["Bucket"]

    s3.meta.events.register("provide-client-params.s3", use_own_bucket)
    return s3


if __name__ == "__main__":
    if sys.argv[1] == "create":
        connect().create_bucket(Bucket="bank")
    else:
        print(json.dumps(json.load(connect().get_object(Bucket="bank", Key="accounts.json")["Body"])["data"]))
