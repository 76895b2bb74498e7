package ticketlock.spring;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.UnaryOperator;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import ticketlock.Client;
import ticketlock.LockRequest;

/** What {@link TicketLock} says about one method. Making one checks all that can be checked without a call. */
final class LockedMethod {
    private static final ParameterNameDiscoverer PARAMETER_NAMES = new DefaultParameterNameDiscoverer();
    /** Results whose work goes on after the call. They are given by name, because their libraries may be absent. */
    private static final Set<String> DEFERRED = Set.of(
            "java.util.concurrent.Callable",
            "java.util.concurrent.CompletionStage",
            "java.util.concurrent.Flow$Publisher",
            "java.util.concurrent.Future",
            "java.util.stream.BaseStream",
            "kotlin.sequences.Sequence",
            "kotlinx.coroutines.Job",
            "kotlinx.coroutines.flow.Flow",
            "org.reactivestreams.Publisher",
            "org.springframework.web.context.request.async.DeferredResult",
            "org.springframework.web.context.request.async.WebAsyncTask",
            "org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter",
            "org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody");
    private static final Set<String> RESPONSE = Set.of("org.springframework.http.HttpEntity");
    private static final String UNFINISHED = "its work would go on after the call, when the lock is released; put the annotation on a"
            + " method that returns when its work is done";

    private enum Result { ORDINARY, DEFERRED, RESPONSE }

    private static final ClassValue<Result> RESULTS = new ClassValue<>() {
        @Override
        protected Result computeValue(Class<?> type) {
            if (isA(type, RESPONSE)) {
                return Result.RESPONSE;
            }
            boolean isDeferred = isA(type, DEFERRED) || ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null;
            return isDeferred ? Result.DEFERRED : Result.ORDINARY;
        }
    };

    final boolean shared;

    private final Method method;
    private final Client client;
    private final String prefix;
    private final KeyExpression key;
    /** It is null for the client's default. */
    private final Duration lease;
    /** It is null for a wait without limit. */
    private final Duration wait;

    /** Throws IllegalArgumentException or a parser's exception for a method that cannot be locked as it asks. */
    LockedMethod(Method method, Class<?> beanType, Client client, TicketLockProperties properties, UnaryOperator<String> placeholders) {
        TicketLock annotation = AnnotatedElementUtils.findMergedAnnotation(method, TicketLock.class);
        this.method = method;
        this.client = client;
        shared = annotation.shared();
        prefix = properties.prefix();
        key = new KeyExpression(ClassUtils.getQualifiedMethodName(method, beanType), annotation.key(), placeholders);
        lease = annotation.lease().isEmpty() ? properties.lease() : DurationStyle.detectAndParse(placeholders.apply(annotation.lease()));
        wait = annotation.waitAtMost().isEmpty() ? null : DurationStyle.detectAndParse(placeholders.apply(annotation.waitAtMost()));

        if ((method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) != 0) {
            throw new IllegalArgumentException("Spring cannot intercept a private, static or final method, so it would run unlocked");
        }
        if (KotlinDetector.isSuspendingFunction(method) || isDeferred(declaredResult(method, beanType))) {
            throw new IllegalArgumentException(UNFINISHED);
        }
        checkNames(key.tree(), true, variables());
        request("any"); // refuses times that are out of range
    }

    LockRequest requestFor(Object[] arguments) {
        return request(key.evaluate(new MethodBasedEvaluationContext(null, method, arguments, PARAMETER_NAMES)));
    }

    private LockRequest request(Object name) {
        LockRequest request = client.lock(LockNames.of(prefix, name));
        if (lease != null) {
            request = request.lease(lease);
        }
        return wait == null ? request : request.waitAtMost(wait);
    }

    /** An {@code @Async} method must wrap its result in a future, which is usually finished. Only a call shows whether it is. */
    private static ResolvableType declaredResult(Method method, Class<?> beanType) {
        ResolvableType result = ResolvableType.forMethodReturnType(method, beanType);
        boolean isAsync = AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(beanType, Async.class);
        return isAsync && Future.class.isAssignableFrom(result.toClass()) ? result.as(Future.class).getGeneric() : result;
    }

    private static boolean isDeferred(ResolvableType result) {
        Result kind = RESULTS.get(result.toClass());
        return kind == Result.RESPONSE ? isDeferred(result.getGeneric()) : kind == Result.DEFERRED;
    }

    /** Checks what a call has returned, since a declared type such as Object or T does not tell. */
    static void refuseUnfinished(Object result, String method) {
        Result kind = result == null ? Result.ORDINARY : RESULTS.get(result.getClass());
        if (kind == Result.RESPONSE) {
            refuseUnfinished(ReflectionUtils.invokeMethod(ClassUtils.getMethod(result.getClass(), "getBody"), result), method);
        } else if (kind == Result.DEFERRED && !isDone(result)) {
            throw new IllegalStateException("@TicketLock cannot lock " + method + ", which has returned a " + result.getClass().getName()
                    + ": " + UNFINISHED);
        }
    }

    private static boolean isDone(Object result) {
        if (result instanceof CompletableFuture<?> stage) { // that of completedStage() refuses isDone()
            return stage.toCompletableFuture().isDone();
        }
        return result instanceof Future<?> future && future.isDone();
    }

    private static boolean isA(Class<?> type, Set<String> names) {
        if (type == null) {
            return false;
        }
        for (Class<?> implemented : type.getInterfaces()) {
            if (isA(implemented, names)) {
                return true;
            }
        }
        return names.contains(type.getName()) || isA(type.getSuperclass(), names);
    }

    private Set<String> variables() {
        Set<String> variables = new HashSet<>(Set.of("#this"));
        String[] names = PARAMETER_NAMES.getParameterNames(method);
        for (int i = 0; i < method.getParameterCount(); i++) {
            variables.add("#p" + i);
            variables.add("#a" + i);
            if (names != null) {
                variables.add("#" + names[i]);
            }
        }
        return variables;
    }

    /** An unknown variable would count as null, and so give all calls one lock. OnRoot says that no object precedes the node. */
    private static void checkNames(SpelNode node, boolean onRoot, Set<String> variables) {
        if (node instanceof VariableReference && !variables.contains(node.toStringAST())) {
            throw new IllegalArgumentException("it has no parameter " + node.toStringAST() + "; names of parameters need the compiler's"
                    + " option -parameters, and #p0 is the first in any case");
        }
        if (node instanceof PropertyOrFieldReference && onRoot) {
            throw new IllegalArgumentException("its key is an expression, so write '" + node.toStringAST() + "' for that text, or #"
                    + node.toStringAST() + " for a parameter");
        }
        for (int i = 0; i < node.getChildCount(); i++) {
            checkNames(node.getChild(i), onRoot && !(node instanceof CompoundExpression && i > 0), variables);
        }
    }
}
