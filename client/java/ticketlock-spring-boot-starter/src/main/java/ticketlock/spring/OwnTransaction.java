package ticketlock.spring;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Objects;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/** What {@code @Transactional} says about a locked method. It extends Spring's class to choose the manager as Spring does. */
final class OwnTransaction extends TransactionAspectSupport {
    private final ListableBeanFactory beans;
    private final Class<?> type;
    /** It is empty if the method is not transactional. */
    private final List<TransactionAttribute> attributes;

    OwnTransaction(ListableBeanFactory beans, Method method, Class<?> type) {
        this.beans = beans;
        this.type = type;
        attributes = beans.getBeanProvider(TransactionAttributeSource.class).stream()
                .map(source -> source.getTransactionAttribute(method, type)).filter(Objects::nonNull).toList();
        setBeanFactory(beans);
    }

    /** Reports whether the method works in its caller's transaction, if there is one. */
    boolean joinsCallers() {
        return attributes.stream().noneMatch(own -> own.getPropagationBehavior() == TransactionDefinition.PROPAGATION_REQUIRES_NEW
                || own.getPropagationBehavior() == TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
    }

    /** Returns null if the method is not transactional, or if the application chooses the manager in a way of its own. */
    TransactionManager manager() {
        try {
            return attributes.isEmpty() ? null : determineTransactionManager(attributes.get(0), type);
        } catch (BeansException e) {
            return null;
        }
    }

    /** Returns the default that a TransactionManagementConfigurer has set, or null. */
    @Override
    public TransactionManager getTransactionManager() {
        TransactionInterceptor interceptor = beans.getBeanProvider(TransactionInterceptor.class).getIfUnique();
        return interceptor == null ? null : interceptor.getTransactionManager();
    }
}
