"""The observer of a client, and the example that connects it to OpenTelemetry."""

import asyncio
import contextvars
import queue
import runpy
import threading
import time

from documents import ROOT
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from support import PATIENCE, ServerCase, take, until
from ticketd import free_port

from ticketlock import Client, LockLost, LockTimeout, Unavailable, _keeper, key_for


class Observer(ServerCase):
    def setUp(self):
        super().setUp()
        self.seen = queue.SimpleQueue()
        self.client = Client(self.server.addr, observer=self.observe)

    def observe(self, event):
        self.assertTrue(_keeper.current_keeper().can_serve_caller())
        self.seen.put((event, threading.get_ident()))

    def expect(self, kind, outcome, here=True):
        event, thread = self.seen.get(block=not here, timeout=PATIENCE)
        self.assertEqual((event.kind, event.outcome, thread == threading.get_ident()), (kind, outcome, here))
        return event

    def tearDown(self):
        self.assertTrue(self.seen.empty())

    def test_a_block_and_a_refusal(self):
        began = time.monotonic()
        with self.lock("a b"):
            acquired = self.expect("acquire", "acquired")
            self.assertIsNone(self.client.try_acquire(self.key, wait=0.05))
        refused, ended = self.expect("acquire", "held"), self.expect("end", "released")
        self.assertEqual((acquired.keys, acquired.held, acquired.error), ((key_for("a b"), self.key), 0, None))
        self.assertIsInstance(refused.error, LockTimeout)
        self.assertTrue(0.045 < refused.waited < ended.held < time.monotonic() - began)
        self.assertEqual((ended.waited, ended.error), (acquired.waited, None))

    def test_a_failure(self):
        client = Client(f"127.0.0.1:{free_port()}", leader_timeout=0.01, observer=self.observe)
        self.assertRaises(Unavailable, client.acquire, "k", wait=0)
        self.assertIsInstance(self.expect("acquire", "failed").error, Unavailable)

    def test_tasks_report_in_their_own_context(self):
        async def job(name):
            variable.set(name)
            async with self.lock():
                waiter = asyncio.create_task(job("waiter"))
                await asyncio.sleep(0)
                waiter.cancel()
                await asyncio.wait([waiter])

        variable, seen = contextvars.ContextVar("job"), []
        self.client = Client(self.server.addr, observer=lambda event: seen.append((variable.get(), event.outcome)))
        asyncio.run(job("holder"))
        self.assertEqual(seen, [("holder", "acquired"), ("waiter", "cancelled"), ("holder", "released")])

    def test_each_end_is_reported_once(self):
        held = self.client.acquire(self.key, lease=600)
        self.force_release()
        self.assertRaises(LockLost, held.release)
        self.expect("acquire", "acquired")
        self.assertIsInstance(self.expect("end", "lost").error, LockLost)

        held = self.client.acquire(self.key, lease=0.3, renew=False)
        self.expect("acquire", "acquired")
        self.assertLess(self.expect("end", "expired", here=False).held, 0.6)
        self.assertRaises(LockLost, held.release)

        self.lock().__enter__()
        self.expect("acquire", "acquired")
        self.expect("end", "released", here=False)

        held = self.client.acquire(self.key)
        held.detach()
        held.release()
        self.expect("acquire", "acquired")
        self.expect("end", "detached")

    def test_an_observer_that_fails_is_logged(self):
        self.client = Client(self.server.addr, observer=lambda event: 1 / 0)
        with self.assertLogs("ticketlock") as logged:
            take(self.lock())
            until(lambda: sum("ZeroDivisionError" in line for line in logged.output) == 2)
        self.assertEqual(self.holders(), [])

    def test_no_work_starts_after_a_slow_observer(self):
        def observe(event):
            outcomes.append(event.outcome)
            until(lambda: not self.holders())

        outcomes = []
        client = Client(self.server.addr, observer=observe)
        self.assertRaises(LockLost, client.acquire, self.key, lease=0.3, renew=False)
        until(lambda: outcomes == ["acquired", "expired"])

    def test_an_observer_that_hangs_holds_up_no_other_notice(self):
        entered, leave = threading.Event(), threading.Event()
        self.addCleanup(leave.set)
        client = Client(self.server.addr, observer=lambda event: event.kind == "end" and (entered.set(), leave.wait()))
        client.acquire("first", lease=0.3, renew=False)
        self.assertTrue(entered.wait(PATIENCE))
        told = threading.Event()
        client.acquire(self.key, lease=0.3, renew=False).on_lost(told.set)
        self.assertTrue(told.wait(PATIENCE))


class OpenTelemetry(ServerCase):
    def test_the_example(self):
        spans, metrics, tracing = InMemorySpanExporter(), InMemoryMetricReader(), TracerProvider()
        tracing.add_span_processor(SimpleSpanProcessor(spans))
        tracer, meter = tracing.get_tracer("test"), MeterProvider([metrics]).get_meter("test")
        lock_observer = runpy.run_path(str(ROOT / "docs/examples/lock_telemetry.py"))["lock_observer"]
        self.client = Client(self.server.addr, observer=lock_observer(tracer, meter))

        async def job():
            with tracer.start_as_current_span("task"):
                await self.client.try_acquire_async(self.key, wait=0.05)

        with tracer.start_as_current_span("request"), self.lock():
            asyncio.run(job())

        granted, refused, task, request = spans.get_finished_spans()
        for span, parent, outcome in (granted, request, "acquired"), (refused, task, "held"):
            self.assertEqual((span.name, span.parent.span_id), ("lock.wait", parent.context.span_id))
            self.assertEqual(dict(span.attributes), {"lock.keys": (self.key,), "outcome": outcome})
        self.assertGreater(refused.end_time - refused.start_time, 0.045e9)
        points = {
            (metric.name, metric.unit, *point.attributes.items()): point
            for metric in metrics.get_metrics_data().resource_metrics[0].scope_metrics[0].metrics
            for point in metric.data.data_points
        }
        self.assertEqual(points.pop(("lock.wait.duration", "s", ("outcome", "acquired"))).count, 1)
        self.assertTrue(0.045 < points.pop(("lock.wait.duration", "s", ("outcome", "held"))).sum < PATIENCE)
        self.assertTrue(0.045 < points.pop(("lock.hold.duration", "s", ("outcome", "released"))).sum < PATIENCE)
        self.assertEqual(points, {})
