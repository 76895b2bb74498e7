package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import example.Counter;
import example.Label;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;
import ticketlock.Client;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TicketLock;

/** Proxies, null and placeholders in the names of locks. */
@ExtendWith(OutputCaptureExtension.class)
class KeyTest extends WithDatabase {
    record Holder(Object part) {
    }

    /** Its default text is the same in every process. */
    static class Hashed {
        @Override
        public boolean equals(Object other) {
            return other instanceof Hashed;
        }

        @Override
        public int hashCode() {
            return 7;
        }
    }

    /** Spring makes a proxy of the JDK's kind for it. */
    static class Task implements Runnable {
        @Override
        public void run() {
        }
    }

    static class Keys {
        @TicketLock(key = "'part/' + #part")
        public String part(Object part) {
            return key();
        }

        @TicketLock(key = "'part/' + (#part ?: 'null') + T(java.util.Objects).toString('', #part)")
        public String optionalPart(String part) {
            return key();
        }

        @TicketLock(key = "'${region}/it''s/' + \"${city:none}/\" + #part")
        public String placeholders(String part) {
            return key();
        }

        @TicketLock(key = "'${undefined}/' + '$' + '{region}'")
        public String literal() {
            return key();
        }

        private static String key() {
            return CurrentLock.held().keys().get(0);
        }
    }

    private static void withKeys(Consumer<Keys> test) {
        starter().withBean(Keys.class).withBean(PropertySourcesPlaceholderConfigurer.class).withPropertyValues("region=l'est$1")
                .run(context -> test.accept(context.getBean(Keys.class)));
    }

    private static Object proxyFor(Object target) {
        return new ProxyFactory(target).getProxy();
    }

    @Test
    void anObjectWithoutATextIsRefusedBehindAProxyOrInsideAnother() {
        withKeys(keys -> in.transaction(() -> {
            Counter lazy = entities.getReference(Counter.class, "c");
            assertThat(lazy.getClass()).isNotEqualTo(Counter.class);
            for (Object key : List.of(lazy, proxyFor(new Label()), proxyFor(new Task()),
                    proxyFor(new Hashed()), new Holder(lazy), new Holder(new byte[1]), Optional.of(new Object()))) {
                assertThatThrownBy(() -> keys.part(key), "%s", key).hasMessageContaining("no toString()");
                assertThatThrownBy(() -> registry.obtain(key), "%s", key).hasMessageContaining("no toString()");
            }
        }));
    }

    @Test
    void aTextThatIsTheSameInEveryProcessIsAccepted() {
        withKeys(keys -> {
            for (Object key : List.of(proxyFor(Duration.ZERO), new Holder(new Hashed()), new Holder("ann.Lee@cafe"),
                    new StringBuilder("java.lang.Thread@1"), "java.lang.Object@1")) {
                assertThat(keys.part(key)).isEqualTo(Client.keyFor("part/" + key));
            }
        });
    }

    @Test
    void aNullPartKeepsItsNameAndWarnsOnce(CapturedOutput log) {
        withKeys(keys -> {
            assertThat(keys.optionalPart(null)).isEqualTo("part/null");
            assertThat(keys.part("null")).isEqualTo("part/null");
            assertThat(log).doesNotContain("part that is null");
            assertThat(List.of(keys.part(null), keys.part(null))).containsOnly("part/null");
            assertThat(log).containsOnlyOnce("Keys.part has a part that is null");
        });
    }

    @Test
    void placeholdersInTheKeyAreResolvedButNotThoseInArguments(CapturedOutput log) {
        withKeys(keys -> {
            assertThat(keys.placeholders("${region}")).isEqualTo("l'est$1/it's/none/${region}");
            assertThat(keys.literal()).isEqualTo("${undefined}/${region}");
            assertThat(log).containsOnlyOnce("cannot be resolved").contains("Keys.literal");
        });
    }
}
