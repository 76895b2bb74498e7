package starter;

import static org.assertj.core.api.Assertions.assertThat;

import jakarta.annotation.PostConstruct;
import jakarta.annotation.PreDestroy;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanDefinitionCustomizer;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import ticketlock.spring.TicketLock;

/** Spring calls a bean's hooks without its proxy, so none that has the annotation may run. */
class LifecycleTest extends WithServer {
    private static final BeanDefinitionCustomizer AS_COMPONENT = definition -> { };
    private static final BeanDefinitionCustomizer AS_BEAN_METHOD =
            definition -> definition.setDestroyMethodName(AbstractBeanDefinition.INFER_METHOD);
    /** Has an entry for each run of a locked method, which says whether its key was held. */
    private static final List<Boolean> RUNS = new ArrayList<>();

    static class Work {
        @TicketLock(key = "'hook'")
        public void close() {
            RUNS.add(isHeld("hook"));
        }
    }

    static class Closeable extends Work implements AutoCloseable {
    }

    static class ShutsDown {
        @TicketLock(key = "'hook'")
        public void shutdown() {
            RUNS.add(isHeld("hook"));
        }
    }

    static class Constructed extends Work {
        @Override
        @PostConstruct
        public void close() {
            super.close();
        }
    }

    static class Destroyed extends Work {
        @Override
        @PreDestroy
        public void close() {
            super.close();
        }
    }

    static class Initializing extends Work implements InitializingBean {
        @Override
        @TicketLock(key = "'hook'")
        public void afterPropertiesSet() {
            close();
        }
    }

    static class Disposable extends Work implements DisposableBean {
        @Override
        @TicketLock(key = "'hook'")
        public void destroy() {
            close();
        }
    }

    private static Arguments bean(Class<?> type, BeanDefinitionCustomizer how) {
        return Arguments.of(type, how);
    }

    @BeforeEach
    void forgetRuns() {
        RUNS.clear();
    }

    static Stream<Arguments> hooks() {
        return Stream.of(bean(Constructed.class, AS_COMPONENT), bean(Destroyed.class, AS_COMPONENT), bean(Initializing.class, AS_COMPONENT),
                bean(Disposable.class, AS_COMPONENT), bean(Closeable.class, AS_COMPONENT), bean(Work.class, AS_BEAN_METHOD),
                bean(ShutsDown.class, AS_BEAN_METHOD), bean(Work.class, definition -> definition.setInitMethodName("close")),
                bean(Work.class, definition -> definition.setDestroyMethodName("close")));
    }

    @ParameterizedTest
    @MethodSource("hooks")
    <T> void aLockedHookStopsTheStartBeforeItRuns(Class<T> type, BeanDefinitionCustomizer how) {
        for (boolean lazy : List.of(false, true)) {
            starter().withBean("hooked", type, () -> BeanUtils.instantiateClass(type), how, definition -> definition.setLazyInit(lazy))
                    .run(context -> assertThat(context).getFailure().hasMessageContainingAll(type.getName(), "would run unlocked"));
        }
        assertThat(RUNS).isEmpty();
    }

    static Stream<Arguments> lookalikes() {
        return Stream.of(bean(Work.class, AS_COMPONENT), bean(Closeable.class, definition -> definition.setDestroyMethodName("")),
                bean(Closeable.class, definition -> definition.setScope(BeanDefinition.SCOPE_PROTOTYPE)));
    }

    @ParameterizedTest
    @MethodSource("lookalikes")
    <T extends Work> void aMethodThatSpringDoesNotCallIsLocked(Class<T> type, BeanDefinitionCustomizer how) {
        starter().withBean("plain", type, () -> BeanUtils.instantiateClass(type), how)
                .withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class)).run(context -> context.getBean(Work.class).close());
        assertThat(RUNS).containsExactly(true);
    }
}
