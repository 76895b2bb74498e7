package ticketlock.spring;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CopyOnWriteArrayList;
import ticketlock.LockEvent;

/**
 * Times each wait and each hold. Keys are no tags, since their number has no bound.
 *
 * <p>It must not be a Consumer, because Spring Cloud Stream takes every bean of that type for one of the application's functions.
 */
final class LockMetrics implements MeterBinder, StarterObserver {
    private final List<MeterRegistry> registries = new CopyOnWriteArrayList<>();

    @Override
    public void bindTo(MeterRegistry registry) {
        registries.add(registry);
    }

    @Override
    public void observe(LockEvent event) {
        if (event.kind() == LockEvent.Kind.ACQUIRE) {
            record("lock.wait.duration", "How long a call waited for a lock", event, event.waited());
        } else {
            record("lock.hold.duration", "How long a lock was held", event, event.held());
        }
    }

    private void record(String name, String description, LockEvent event, Duration time) {
        String outcome = event.outcome().name().toLowerCase(Locale.ROOT);
        for (MeterRegistry registry : registries) {
            Timer.builder(name).description(description).tag("outcome", outcome).register(registry).record(time);
        }
    }
}
