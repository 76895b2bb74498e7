package ticketlock.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean's method under a lock, which is re-entrant for each thread.
 *
 * <pre>
 * &#64;TicketLock(key = "'account/' + #name")
 * &#64;Transactional
 * public void deposit(String name, long amount) {
 *     fence.claim();
 *     long balance = jdbc.queryForObject("SELECT balance FROM account WHERE name = ?", Long.class, name);
 *     jdbc.update("UPDATE account SET balance = ? WHERE name = ?", balance + amount, name);
 * }
 * </pre>
 *
 * <p>The lock is taken before the method's own transaction begins, and released after that has ended. In a caller's transaction, it is
 * kept until that ends, as {@link TransactionalLock} describes. As with all of Spring's proxies, a call from within the same bean is not
 * intercepted, and so takes no lock.
 *
 * <p>If the lock is lost while the method runs, its own transaction is rolled back, and the call throws
 * {@link ticketlock.LockLostException}. If a transaction has been committed by the time that the loss shows, the call throws the subclass
 * {@link ticketlock.CommittedLockLostException}. If that was {@linkplain TransactionFence fenced}, the loss is only logged. A thread that
 * is interrupted while it waits gets {@link InterruptedException} if the method declares that. Otherwise it stays interrupted, and gets
 * {@link org.springframework.dao.CannotAcquireLockException}.
 *
 * <p>The application does not start if the method is private, static or final, if Spring calls it to create or destroy the bean, or if the
 * bean gets no proxy, like an aspect or a bean that a post-processor depends on. Nor does it if the work would outlive the call: if the
 * method is declared to return a future, a reactive type, a stream or one of Spring MVC's asynchronous results, or is a suspending function
 * of Kotlin. If only the result shows that, the call throws {@link IllegalStateException}. An {@code @Async} method may return a future
 * that is finished.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface TicketLock {
    /**
     * The lock's name, in Spring's expression language. The arguments are {@code #name}, or {@code #p0} and so on by position. A constant
     * needs quotes, as in {@code "'report'"}. An object in the name stands for its {@code toString()}. The call throws
     * {@link IllegalArgumentException} for a collection, and for an object that has no {@code toString()} of its own. A part that is null
     * becomes {@code null} in the name, with a warning. Placeholders are resolved inside quotes, as in {@code "'${region}/report'"}. The
     * property {@code ticketlock.prefix} comes before the name.
     */
    String key();

    /**
     * How long to wait before the call throws {@link ticketlock.LockHeldException}, such as {@code "30s"} or {@code "${a.property}"}.
     * {@code "0s"} tries once. By default there is no limit.
     */
    String waitAtMost() default "";

    /** How long a dead holder blocks the lock, written like {@link #waitAtMost}. The default is the property {@code ticketlock.lease}. */
    String lease() default "";

    /** Whether to take the read lock instead of the write lock. */
    boolean shared() default false;
}
