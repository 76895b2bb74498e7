"""A Dramatiq application. Its broker comes from the environment."""

import os

import dramatiq
import jobs
from dramatiq.brokers.redis import RedisBroker
from dramatiq.middleware import TimeLimitExceeded

import ticketlock.redis

broker = RedisBroker(url=os.environ["REDIS_URL"])
dramatiq.set_broker(broker)


@dramatiq.actor(time_limit=2000, throws=TimeLimitExceeded)
def with_our_lock() -> None:
    with ticketlock.lock("report") as held:
        jobs.record("locked", held.token)


@dramatiq.actor(time_limit=2000, throws=TimeLimitExceeded)
def with_the_lock_of_redis_py() -> None:
    with broker.client.lock("report", timeout=600, lock_class=ticketlock.redis.Lock) as lock:
        jobs.record("locked", lock.held.token)


@dramatiq.actor
def unlocked() -> None:
    jobs.record("unlocked", 0)
