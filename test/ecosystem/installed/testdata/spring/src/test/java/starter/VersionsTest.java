package starter;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.mockStatic;

import java.io.IOException;
import java.io.InputStream;
import java.sql.Connection;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.test.util.ReflectionTestUtils;

/** What the starter does with other versions of Spring than those that it was written for. */
@ExtendWith(OutputCaptureExtension.class)
class VersionsTest extends WithServer {
    /** The only private name that the starter relies on. */
    private static final String FIELD = "currentConnection";
    private static final String OFF = "is off for JDBC";

    /** Loads ConnectionHolder and the starter's user of it anew, and gives the former's field a name of the same length. */
    private static final class OtherSpring extends ClassLoader {
        private final String field;

        OtherSpring(String field) {
            super(VersionsTest.class.getClassLoader());
            this.field = field;
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            boolean isHolder = name.equals(ConnectionHolder.class.getName());
            if (!isHolder && !name.startsWith("ticketlock.spring.")) {
                return super.loadClass(name, resolve);
            }
            Class<?> loaded = findLoadedClass(name);
            if (loaded != null) {
                return loaded;
            }
            try (InputStream file = getResourceAsStream(name.replace('.', '/') + ".class")) {
                String code = new String(file.readAllBytes(), ISO_8859_1);
                byte[] bytes = (isHolder ? code.replace(FIELD, field) : code).getBytes(ISO_8859_1);
                return defineClass(name, bytes, 0, bytes.length);
            } catch (IOException e) {
                throw new ClassNotFoundException(name, e);
            }
        }

        /** Reports whether the starter notices that a transaction borrows its connection and gives it back. */
        boolean seesUse() throws ReflectiveOperationException {
            Object holder = loadClass(ConnectionHolder.class.getName()).getConstructor(Connection.class)
                    .newInstance(mock(Connection.class));
            Object use = BeanUtils.instantiateClass(loadClass("ticketlock.spring.DatabaseUse").getDeclaredConstructor(List.class),
                    List.of(holder));
            long before = ReflectionTestUtils.invokeMethod(use, "count");
            for (String step : List.of("requested", "getConnection", "released")) {
                ReflectionTestUtils.invokeMethod(holder, step);
            }
            long after = ReflectionTestUtils.invokeMethod(use, "count");
            return after > before;
        }
    }

    @Test
    void springStillHasThePrivateField(CapturedOutput log) throws ReflectiveOperationException {
        assertThat(new OtherSpring(FIELD).seesUse()).as("ConnectionHolder.%s shows a use", FIELD).isTrue();
        assertThat(log).doesNotContain(OFF);
    }

    @Test
    void withoutItTheGuardSaysOnceThatItIsOff(CapturedOutput log) throws ReflectiveOperationException {
        OtherSpring renamed = new OtherSpring("renamedConnection");
        assertThat(renamed.seesUse()).isFalse();
        assertThat(renamed.seesUse()).isFalse();
        assertThat(log).containsOnlyOnce(OFF);
    }

    @ParameterizedTest
    @CsvSource({"3.4.13, false", "3.5.4, false", "3.5.5, true", "3.5.10, true", "4.0.0-M1, true", ", true"})
    void anOldBootStopsTheStart(String version, boolean starts) {
        try (var boot = mockStatic(SpringBootVersion.class)) {
            boot.when(SpringBootVersion::getVersion).thenReturn(version);
            starter().run(context -> {
                if (starts) {
                    assertThat(context).hasNotFailed();
                } else {
                    assertThat(context).getFailure().hasMessageContainingAll("needs Spring Boot 3.5.5", version);
                }
            });
        }
    }
}
