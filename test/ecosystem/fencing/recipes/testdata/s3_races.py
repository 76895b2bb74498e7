"""Lets a newer holder claim an object between a former holder's GET and its PUT, and prints what goes wrong."""

import bucket
from transfer_s3 import StaleToken, fenced_put


def race(name):
    former = bucket.connect()

    def claim(**_):
        former.meta.events.unregister("before-call.s3.PutObject", claim)
        fenced_put(bucket.connect(), "bank", name, 2)

    former.meta.events.register("before-call.s3.PutObject", claim)
    try:
        fenced_put(former, "bank", name, 1, "late")
    except StaleToken:
        return
    print("the former holder has overwritten the", name, "object")


race("new")
fenced_put(bucket.connect(), "bank", "existing", 1, "early")
race("existing")
