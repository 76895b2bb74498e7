"""A Celery application. Its broker comes from the environment."""

import celery
import jobs

app = celery.Celery()
app.conf.worker_prefetch_multiplier = 1
app.task(name="locked")(jobs.locked)
app.task(name="unlocked")(jobs.unlocked)
