"""The program that holdThroughFailover in ../../failover_test.go describes.

A lock from a pool and one with a holder ID must last too.
"""

import sys

from ticketlock import acquire_as, lock, release_as, renew_as

DEVICES = ("device 0", "device 1", "device 2")
LEASE = 10
JOB_LEASE = 600

first = acquire_as("job", *DEVICES, take=1, lease=JOB_LEASE)
with lock(*DEVICES, take=2, lease=LEASE) as others, lock("installed", lease=LEASE) as held:
    assert first.names + others.names == DEVICES
    print("holding", held.token, flush=True)
    sys.stdin.read()

again = acquire_as("job", *DEVICES, take=1, lease=JOB_LEASE)
assert again.names == first.names
assert again.entered_again
assert renew_as("job", *DEVICES, lease=JOB_LEASE).token == again.token
assert release_as("job", *DEVICES)
