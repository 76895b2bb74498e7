package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.BeanUtils;
import org.springframework.dao.CannotAcquireLockException;
import org.springframework.http.ResponseEntity;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.web.context.request.async.DeferredResult;
import reactor.core.publisher.Mono;
import ticketlock.Client;
import ticketlock.Held;
import ticketlock.LockHeldException;
import ticketlock.LockLostException;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TicketLock;

class AnnotationTest extends WithServer {
    record Order(String customer, int number) {
    }

    @EnableAsync
    static class Jobs {
        @TicketLock(key = "'order/' + #order.customer + '/' + #p1")
        public Held forOrder(Order order, int part) {
            return CurrentLock.held();
        }

        @TicketLock(key = "'part/' + #part")
        public List<String> forPart(Object part) {
            return CurrentLock.held().keys();
        }

        @TicketLock(key = "#key", waitAtMost = "${wait:0s}", lease = "1h")
        public <T> T under(Object key, Supplier<T> work) {
            return work.get();
        }

        @TicketLock(key = "'shared'", shared = true, waitAtMost = "0s")
        public void read() throws InterruptedException {
        }

        @TicketLock(key = "'response'")
        public ResponseEntity<?> respond() {
            return ResponseEntity.ok(CurrentLock.held().isValid());
        }

        @Async
        @TicketLock(key = "'later'")
        public void later(CompletableFuture<Boolean> wasValid) {
            wasValid.complete(CurrentLock.held().isValid());
        }

        @Async
        @TicketLock(key = "'later'")
        public <T> CompletableFuture<T> laterWithResult(Supplier<CompletableFuture<T>> work) {
            return work.get();
        }
    }

    @Async
    static class AsynchronousJobs {
        @TicketLock(key = "'later'")
        public Future<Boolean> isLocked() {
            return CompletableFuture.completedFuture(isHeld("later"));
        }
    }

    private interface JobsTest {
        void run(Jobs jobs, Client client) throws Exception;
    }

    private static void withJobs(JobsTest test) {
        starter().withBean(Jobs.class).run(context -> test.run(context.getBean(Jobs.class), context.getBean(Client.class)));
    }

    @Test
    void theKeyComesFromTheArguments() {
        withJobs((jobs, client) -> {
            assertThat(jobs.forOrder(new Order("Ann Lee", 1), 2).keys()).containsExactly(Client.keyFor("order/Ann Lee/2"));
            assertThat(isHeld("order/Ann Lee/2")).isFalse();
            UUID id = UUID.randomUUID();
            assertThat(jobs.under(id, () -> isHeld(id.toString()))).isTrue();
            assertThat(jobs.under(7, () -> CurrentLock.held().remaining())).isGreaterThan(Duration.ofMinutes(50));
            for (Object key : new Object[] {null, "", new Object(), List.of("a"), new byte[1]}) {
                assertThatThrownBy(() -> jobs.under(key, () -> null)).isInstanceOf(IllegalArgumentException.class);
            }
            assertThatThrownBy(CurrentLock::held).isInstanceOf(IllegalStateException.class);
        });
    }

    /** An object's default text has its identity in it, so every call would get a lock of its own. */
    @Test
    void aPartOfAKeyMustBeTheSameInEveryProcess() {
        withJobs((jobs, client) -> {
            assertThat(jobs.forPart(7L)).containsExactly("part/7");
            assertThat(jobs.forPart(Thread.State.NEW)).containsExactly("part/NEW");
            assertThat(jobs.forPart(new Order("Ann", 1))).containsExactly(Client.keyFor("part/Order[customer=Ann, number=1]"));
            for (Object part : new Object[] {new Object(), new Jobs(), List.of(new Object()), new Object[] {new Object()}}) {
                assertThatThrownBy(() -> jobs.forPart(part)).isInstanceOf(IllegalArgumentException.class);
            }
        });
    }

    @Test
    void itIsTheClientsReentrantLock() {
        withJobs((jobs, client) -> jobs.under("k", () -> {
            assertThat(jobs.under("k", CurrentLock::held)).isSameAs(CurrentLock.held()).isSameAs(client.lock("k").asLock().held());
            assertThat(isHeld("k")).isTrue();
            return null;
        }));
    }

    @Test
    void aSubtaskRunsUnderNoLockOfItsParent() {
        withJobs((jobs, client) -> jobs.under("parent", () -> {
            Held parent = CurrentLock.held();
            assertThat(inSubtask(() -> catchThrowable(CurrentLock::held))).isInstanceOf(IllegalStateException.class);
            assertThat(inSubtask(() -> jobs.forPart(1))).isEqualTo(List.of("part/1"));
            assertThat(CurrentLock.held()).isSameAs(parent);
            return null;
        }));
    }

    /** StructuredTaskScope is a preview, which only reflection may use without a flag. */
    private static Object inSubtask(Callable<?> task) {
        try {
            Class<?> type = Class.forName("java.util.concurrent.StructuredTaskScope");
            try (var scope = (AutoCloseable) type.getMethod("open").invoke(null)) {
                var subtask = (Supplier<?>) type.getMethod("fork", Callable.class).invoke(scope, task);
                type.getMethod("join").invoke(scope);
                return subtask.get();
            }
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void readersShareAndAWriterIsRefused() {
        withJobs((jobs, client) -> {
            try (Held reader = SERVER.client().lock("shared").shared().acquire()) {
                jobs.read();
                assertThatThrownBy(() -> jobs.under(reader.keys().get(0), () -> null)).isInstanceOf(LockHeldException.class);
            }
        });
    }

    @Test
    void aFailureReleasesAndALossIsReported() {
        withJobs((jobs, client) -> {
            assertThatThrownBy(() -> jobs.under("k", () -> List.of().get(0))).isInstanceOf(IndexOutOfBoundsException.class);
            assertThat(isHeld("k")).isFalse();
            assertThatThrownBy(() -> jobs.under("k", () -> {
                takeAway(CurrentLock.held());
                return null;
            })).isInstanceOf(LockLostException.class);
            assertThatThrownBy(() -> jobs.under("k", () -> {
                takeAway(CurrentLock.held());
                throw new ArithmeticException();
            })).isInstanceOf(ArithmeticException.class)
                    .satisfies(e -> assertThat(e.getSuppressed()).hasExactlyElementsOfTypes(LockLostException.class));
        });
    }

    @Test
    void anInterruptIsThrownOrKept() {
        withJobs((jobs, client) -> {
            Thread.currentThread().interrupt();
            assertThatThrownBy(() -> jobs.under("k", () -> null)).isInstanceOf(CannotAcquireLockException.class);
            assertThatThrownBy(jobs::read).isInstanceOf(InterruptedException.class);
        });
    }

    @Test
    void anOrdinaryResponseIsAllowed() {
        withJobs((jobs, client) -> assertThat(jobs.respond().getBody()).isEqualTo(true));
    }

    @Test
    void aResultThatHasNotRunYetIsRefusedWhateverTypeIsDeclared() {
        withJobs((jobs, client) -> {
            for (Object result : List.of(Mono.empty(), Stream.of(1), new CompletableFuture<>(), ResponseEntity.ok(Stream.of(1)))) {
                assertThatThrownBy(() -> jobs.under("k", () -> result)).isInstanceOf(IllegalStateException.class)
                        .hasMessageContainingAll("Jobs.under", "after the call");
                assertThat(isHeld("k")).isFalse();
            }
            for (Object result : List.of(List.of(1), CompletableFuture.completedFuture(1), CompletableFuture.completedStage(1),
                    ResponseEntity.noContent().build())) {
                assertThat(jobs.under("k", () -> result)).isSameAs(result);
            }
        });
    }

    @Test
    void aPlainAcquireOfTheMethodsOwnKeyIsRefused() {
        withJobs((jobs, client) -> jobs.under("k",
                () -> assertThatThrownBy(client.lock("k")::acquire).hasMessageContaining("not re-entrant")));
    }

    @Test
    void anAsynchronousMethodLocksOnItsOwnThread() {
        withJobs((jobs, client) -> {
            var wasValid = new CompletableFuture<Boolean>();
            jobs.later(wasValid);
            assertThat(wasValid.get()).isTrue();
        });
    }

    @Test
    void anAsynchronousMethodMayReturnOnlyAFinishedFuture() {
        starter().withBean(Jobs.class).withBean(AsynchronousJobs.class).run(context -> {
            Jobs jobs = context.getBean(Jobs.class);
            assertThat(jobs.laterWithResult(() -> CompletableFuture.completedFuture(isHeld("later"))).get()).isTrue();
            assertThat(context.getBean(AsynchronousJobs.class).isLocked().get()).isTrue();
            assertThatThrownBy(jobs.laterWithResult(() -> CompletableFuture.failedFuture(new ArithmeticException()))::get)
                    .hasCauseInstanceOf(ArithmeticException.class);
            assertThatThrownBy(jobs.laterWithResult(CompletableFuture::new)::get).hasMessageContaining("after the call");
            assertThat(isHeld("later")).isFalse();
        });
    }

    interface Named {
        @TicketLock(key = "#p0")
        List<String> keys(String name);
    }

    static class Implementation implements Named {
        @Override
        public List<String> keys(String name) {
            return CurrentLock.held().keys();
        }
    }

    @Test
    void anInterfaceMayHaveTheAnnotation() {
        starter().withBean(Implementation.class).run(context -> assertThat(context.getBean(Named.class).keys("k")).containsExactly("k"));
    }

    static class ReturnsFuture {
        @TicketLock(key = "'k'")
        public CompletableFuture<String> work() {
            return null;
        }
    }

    static class ReturnsStreamLater {
        @Async
        @TicketLock(key = "'k'")
        public CompletableFuture<Stream<String>> work() {
            return null;
        }
    }

    static class ReturnsMono {
        @TicketLock(key = "'k'")
        public Mono<String> work() {
            return null;
        }
    }

    static class ReturnsStream {
        @TicketLock(key = "'k'")
        public Stream<String> work() {
            return null;
        }
    }

    static class ReturnsDeferredResult {
        @TicketLock(key = "'k'")
        public DeferredResult<String> work() {
            return null;
        }
    }

    static class ReturnsStreamInResponse {
        @TicketLock(key = "'k'")
        public ResponseEntity<Stream<String>> work() {
            return null;
        }
    }

    static class Generic<T> {
        @TicketLock(key = "'k'")
        public T work() {
            return null;
        }
    }

    static class InheritsFuture extends Generic<CompletableFuture<String>> {
    }

    static class IsPrivate {
        @TicketLock(key = "'k'")
        private void work() {
        }
    }

    static class IsFinal {
        @TicketLock(key = "'k'")
        public final void work() {
        }
    }

    static class MisspellsParameter {
        @TicketLock(key = "'k/' + #nmae")
        public void work(String name) {
        }
    }

    static class LacksQuotes {
        @TicketLock(key = "nightly/report")
        public void work() {
        }
    }

    static class LacksQuotesAroundPlaceholder {
        @TicketLock(key = "${region}/report")
        public void work() {
        }
    }

    static class HasTooShortLease {
        @TicketLock(key = "'k'", lease = "1ms")
        public void work() {
        }
    }

    static Stream<Arguments> mistakes() {
        return Stream.of(Arguments.of(ReturnsFuture.class, "after the call"), Arguments.of(ReturnsMono.class, "after the call"),
                Arguments.of(ReturnsStream.class, "after the call"), Arguments.of(IsPrivate.class, "would run unlocked"),
                Arguments.of(ReturnsDeferredResult.class, "after the call"), Arguments.of(ReturnsStreamInResponse.class, "after the call"),
                Arguments.of(IsFinal.class, "would run unlocked"), Arguments.of(MisspellsParameter.class, "no parameter #nmae"),
                Arguments.of(InheritsFuture.class, "after the call"), Arguments.of(ReturnsStreamLater.class, "after the call"),
                Arguments.of(LacksQuotesAroundPlaceholder.class, "placeholder in quotes"),
                Arguments.of(LacksQuotes.class, "write 'nightly'"), Arguments.of(HasTooShortLease.class, "the lease must be"));
    }

    @ParameterizedTest
    @MethodSource("mistakes")
    <T> void aMistakeStopsTheStart(Class<T> bean, String message) {
        for (boolean lazy : List.of(false, true)) {
            starter().withBean("mistaken", bean, () -> BeanUtils.instantiateClass(bean),
                    definition -> definition.setLazyInit(lazy))
                    .run(context -> assertThat(context).getFailure().hasMessageContainingAll(bean.getName() + ".work", message));
        }
    }
}
