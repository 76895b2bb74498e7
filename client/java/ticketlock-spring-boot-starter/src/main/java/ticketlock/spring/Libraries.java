package ticketlock.spring;

import org.springframework.util.ClassUtils;

/** Which of the starter's optional libraries the application has. Code that names one of their types must not run without it. */
final class Libraries {
    static final boolean HAS_JDBC = isPresent("org.springframework.jdbc.datasource.ConnectionHolder");
    static final boolean HAS_JPA = isPresent("org.springframework.orm.jpa.EntityManagerHolder")
            && isPresent("jakarta.persistence.EntityManager");
    static final boolean HAS_SHEDLOCK = isPresent("net.javacrumbs.shedlock.core.LockProvider")
            && isPresent("ticketlock.shedlock.JobLock");

    private Libraries() {
    }

    private static boolean isPresent(String type) {
        return ClassUtils.isPresent(type, Libraries.class.getClassLoader());
    }
}
