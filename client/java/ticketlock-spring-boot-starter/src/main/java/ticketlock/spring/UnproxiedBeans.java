package ticketlock.spring;

import java.lang.reflect.Method;
import java.util.List;
import java.util.stream.Stream;
import org.aopalliance.aop.Advice;
import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.autoproxy.AbstractAdvisorAutoProxyCreator;
import org.springframework.aop.scope.ScopedObject;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanFactory;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;

/**
 * Refuses {@link TicketLock} on the beans that Spring creates without a proxy, before anybody can call them.
 *
 * <p>It watches beans being created. Looking for the advisor on the finished ones would be too late for calls during the start, and would
 * refuse a test's mocks, which have no proxy either.
 */
final class UnproxiedBeans implements BeanFactoryPostProcessor, PriorityOrdered {
    private static final String EARLY = "Spring has created it before it can make proxies, probably for a post-processor that depends on"
            + " it; inject it there with @Lazy or an ObjectProvider, and use it only after the start";
    private static final String INFRASTRUCTURE = "Spring makes no proxy for an aspect or for advice; move the method to another bean";

    /** This must precede the post-processors that depend on beans, and the one that registers mocks. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
        for (String name : beans.getSingletonNames()) {
            if (beans.containsBeanDefinition(name)) {
                check(beans, beans.getSingleton(name), name);
            }
        }
        beans.addBeanPostProcessor(new BeanPostProcessor() { // as a bean, it would miss those that other post-processors depend on
            @Override
            public Object postProcessAfterInitialization(Object bean, String name) {
                check(beans, bean, name);
                return bean;
            }
        });
    }

    private static void check(ConfigurableListableBeanFactory beans, Object bean, String name) {
        if (bean == null || bean instanceof ScopedObject) { // that only forwards to a bean which is created later
            return;
        }
        if (!makesProxies(beans)) {
            refuseLockedMethods(bean, name, EARLY);
        } else if (isInfrastructure(bean)) {
            refuseLockedMethods(bean, name, INFRASTRUCTURE);
        }
    }

    private static boolean makesProxies(ConfigurableListableBeanFactory beans) {
        return ((AbstractBeanFactory) beans).getBeanPostProcessors().stream().anyMatch(AbstractAdvisorAutoProxyCreator.class::isInstance);
    }

    /** Follows Spring's isInfrastructureClass, which is not public. */
    private static boolean isInfrastructure(Object bean) {
        return Stream.of(Advice.class, Advisor.class, Pointcut.class, AopInfrastructureBean.class).anyMatch(type -> type.isInstance(bean))
                || MergedAnnotations.from(bean.getClass(), SearchStrategy.TYPE_HIERARCHY).isPresent("org.aspectj.lang.annotation.Aspect");
    }

    private static void refuseLockedMethods(Object bean, String name, String why) {
        Class<?> type = ClassUtils.getUserClass(bean);
        List<Method> locked = LockAdvisor.lockedMethodsOf(type);
        if (!locked.isEmpty()) {
            throw new IllegalStateException("@TicketLock cannot lock " + ClassUtils.getQualifiedMethodName(locked.getFirst(), type)
                    + ", which would run unlocked in the bean '" + name + "': " + why);
        }
    }
}
