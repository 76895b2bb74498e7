// Tests docs/examples/opentelemetry.mjs, which is copied beside this file.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { context, metrics, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { AggregationTemporality, InMemoryMetricExporter, MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";
import { Client } from "ticketlock";
import { openTelemetryObserver } from "./opentelemetry.mjs";

const WAIT_MS = 200;

test("each wait is a span in its caller's trace, and waits and holds are counted by outcome", async () => {
  const spans = new InMemorySpanExporter();
  const measurements = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
  const tracing = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] });
  const metering = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter: measurements })] });
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  trace.setGlobalTracerProvider(tracing);
  metrics.setGlobalMeterProvider(metering);
  const locks = Client.fromEnvironment({ observer: openTelemetryObserver() });
  const inSpan = (name, call) => trace.getTracer("test").startActiveSpan(name, (span) => call().finally(() => span.end()));

  const first = await inSpan("first", () => locks.acquire("traced"));
  await inSpan("refused", () => locks.tryAcquire("traced"));
  const second = inSpan("second", () => locks.withLock("traced", () => {}));
  await sleep(WAIT_MS + 10); // the length of this wait is what is measured
  await first.release();
  await second;
  await locks.close();
  await assert.rejects(inSpan("closed", () => locks.acquire("traced")));

  await tracing.forceFlush();
  const waitOf = (name) => {
    const caller = spans.getFinishedSpans().find((span) => span.name === name).spanContext();
    const children = spans.getFinishedSpans().filter((span) => span.parentSpanContext?.spanId === caller.spanId);
    assert.deepEqual(children.map((span) => [span.name, span.spanContext().traceId]), [["lock.wait", caller.traceId]]);
    return children[0];
  };
  for (const [name, outcome] of Object.entries({ first: "acquired", refused: "held", second: "acquired", closed: "failed" })) {
    assert.deepEqual(waitOf(name).attributes, { "lock.keys": ["traced"], outcome });
    assert.equal(waitOf(name).status.code === SpanStatusCode.ERROR, outcome === "failed");
  }
  const [seconds, nanoseconds] = waitOf("second").duration;
  assert.ok(seconds * 1000 + nanoseconds / 1e6 >= WAIT_MS);

  await metering.forceFlush();
  const histograms = measurements.getMetrics().at(-1).scopeMetrics[0].metrics;
  const counts = histograms.map(({ descriptor: { name, unit }, dataPoints }) => [name, unit, dataPoints.map((p) => [p.attributes, p.value.count])]);
  assert.deepEqual(counts, [
    ["lock.wait.duration", "s", [[{ outcome: "acquired" }, 2], [{ outcome: "held" }, 1], [{ outcome: "failed" }, 1]]],
    ["lock.hold.duration", "s", [[{ outcome: "released" }, 2]]],
  ]);
  for (const { dataPoints: [{ value }] } of histograms) {
    assert.ok(value.max >= WAIT_MS / 1000 && value.max < WAIT_MS, `${value.max} is not the wait in seconds`);
  }
  await metering.shutdown();
});
