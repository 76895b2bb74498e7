package ticketlock;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** A call on a thread of its own, so that the test's thread can play the server. */
final class Caller<T> extends FutureTask<T> {
    final Thread thread = new Thread(this);

    Caller(Callable<T> call) {
        super(call);
        thread.setDaemon(true);
        thread.start();
    }

    interface Action {
        void run() throws Exception;
    }

    static Caller<Void> running(Action action) {
        return new Caller<>(() -> {
            action.run();
            return null;
        });
    }

    <E> E failsWith(Class<E> type) {
        return assertInstanceOf(type, assertThrows(ExecutionException.class, this::get).getCause());
    }
}
