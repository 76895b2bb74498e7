package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.when;

import java.util.stream.Stream;
import org.aopalliance.aop.Advice;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.core.Ordered;
import org.springframework.core.PriorityOrdered;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TicketLockAutoConfiguration;

/** A bean without a proxy would run its locked methods unlocked. */
class UnproxiedBeansTest extends WithServer {
    static class Accounts {
        @TicketLock(key = "'accounts'")
        public boolean isLocked() {
            return isHeld("accounts");
        }
    }

    static class Singleton {
        @Bean
        static Accounts accounts() {
            return new Accounts();
        }
    }

    static class Prototype {
        @Bean
        @Scope(BeanDefinition.SCOPE_PROTOTYPE)
        static Accounts accounts() {
            return new Accounts();
        }
    }

    static class Product implements FactoryBean<Accounts> {
        @Override
        public Accounts getObject() {
            return new Accounts();
        }

        @Override
        public Class<?> getObjectType() {
            return Accounts.class;
        }
    }

    static class Scoped {
        @Bean
        @Scope(scopeName = BeanDefinition.SCOPE_PROTOTYPE, proxyMode = ScopedProxyMode.TARGET_CLASS)
        static Accounts accounts() {
            return new Accounts();
        }
    }

    static class Filter implements BeanPostProcessor, Ordered {
        @Override
        public int getOrder() {
            return 0;
        }
    }

    static class OrderedUser {
        @Bean
        static Filter user(Accounts accounts) {
            return new Filter();
        }
    }

    static class PriorityFilter extends Filter implements PriorityOrdered {
    }

    static class PriorityUser {
        @Bean
        static PriorityFilter user(Accounts accounts) {
            return new PriorityFilter();
        }
    }

    static class FactoryUser {
        @Bean
        static BeanFactoryPostProcessor user(Accounts accounts) {
            return beans -> { };
        }
    }

    static class RegistryUser {
        @Bean
        static BeanDefinitionRegistryPostProcessor user(Accounts accounts) {
            return registry -> { };
        }
    }

    static class LazyUser {
        @Bean
        static Filter user(@Lazy Accounts accounts, ObjectProvider<Accounts> provider) {
            return new Filter();
        }
    }

    /** Spring creates post-processors without an order after the one that makes proxies. */
    static class UnorderedUser implements BeanPostProcessor {
        UnorderedUser(Accounts accounts) {
        }
    }

    record Application(Class<?> bean, Class<?> user) {
    }

    static Stream<Application> early() {
        return Stream.of(new Application(Singleton.class, OrderedUser.class), new Application(Singleton.class, PriorityUser.class),
                new Application(Singleton.class, FactoryUser.class), new Application(Singleton.class, RegistryUser.class),
                new Application(Prototype.class, OrderedUser.class), new Application(Product.class, OrderedUser.class));
    }

    @ParameterizedTest
    @MethodSource("early")
    void aBeanThatIsCreatedEarlyStopsTheStart(Application application) {
        starter().withUserConfiguration(application.bean, application.user).run(context -> assertThat(context).getFailure()
                .hasStackTraceContaining("Accounts.isLocked, which would run unlocked").hasStackTraceContaining("post-processor"));
    }

    static Stream<Application> inTime() {
        return Stream.of(new Application(Singleton.class, LazyUser.class), new Application(Singleton.class, UnorderedUser.class),
                new Application(Scoped.class, OrderedUser.class), new Application(Product.class, Filter.class));
    }

    @ParameterizedTest
    @MethodSource("inTime")
    void aBeanThatIsCreatedInTimeIsLocked(Application application) {
        starter().withUserConfiguration(application.bean, application.user)
                .run(context -> assertThat(context.getBean(Accounts.class).isLocked()).isTrue());
    }

    @Aspect
    static class IsAspect extends Accounts {
    }

    static class ExtendsAspect extends IsAspect {
    }

    /** Its bean is of a subclass that Spring generates. */
    @Aspect
    @Configuration
    static class ConfiguringAspect extends Accounts {
        @Bean
        String setting() {
            return "";
        }
    }

    static class IsAdvice extends Accounts implements Advice {
    }

    @ParameterizedTest
    @ValueSource(classes = {IsAspect.class, ExtendsAspect.class, ConfiguringAspect.class, IsAdvice.class})
    void aPartOfSpringAopStopsTheStart(Class<?> type) {
        starter().withBean(type).run(context -> assertThat(context).getFailure().hasStackTraceContaining("makes no proxy"));
    }

    @Nested
    @SpringJUnitConfig(Singleton.class)
    @ImportAutoConfiguration(TicketLockAutoConfiguration.class)
    class InATest {
        @MockitoBean
        Accounts mock;

        @Test
        void aMockNeedsNoProxy(@Autowired Accounts accounts) {
            when(mock.isLocked()).thenReturn(true);
            assertThat(accounts.isLocked()).isTrue();
        }
    }
}
