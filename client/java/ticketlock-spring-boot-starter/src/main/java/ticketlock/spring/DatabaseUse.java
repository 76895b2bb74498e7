package ticketlock.spring;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.apache.commons.logging.LogFactory;
import org.hibernate.Session;
import org.hibernate.SessionEventListener;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.util.ReflectionUtils;

/** Tells whether a transaction has used its database between two moments. A use that it cannot see counts as none. */
final class DatabaseUse {
    /** Each reports whether there has been a use since it was last asked. */
    private final List<BooleanSupplier> sensors = new ArrayList<>();
    private long count;

    /** The resources are those that Spring has bound to the transaction's thread. */
    DatabaseUse(List<Object> resources) {
        for (Object resource : resources) {
            if (Libraries.HAS_JDBC && resource instanceof ConnectionHolder holder) {
                sensors.add(new JdbcSensor(holder));
            } else if (Libraries.HAS_JPA && JpaFlush.HAS_HIBERNATE && resource instanceof EntityManagerHolder holder) {
                sensors.add(HibernateSensor.on(holder));
            }
        }
    }

    /** Returns a higher number than last time if the database has been used since. */
    long count() {
        for (BooleanSupplier sensor : sensors) {
            if (sensor.getAsBoolean()) {
                count++;
            }
        }
        return count;
    }

    /**
     * Spring has no event for the use of a transaction's connection. But its holder forgets the connection whenever the last borrower
     * gives it back, as JdbcTemplate and jOOQ do after each statement. MyBatis borrows it once, and keeps it.
     */
    private static final class JdbcSensor implements BooleanSupplier {
        private static final Field REMEMBERED = findRemembered();

        private final ConnectionHolder holder;
        private boolean wasBorrowed;

        JdbcSensor(ConnectionHolder holder) {
            this.holder = holder;
        }

        /** Returns null if Spring has renamed this private field, or denies access to it. */
        private static Field findRemembered() {
            Field field = ReflectionUtils.findField(ConnectionHolder.class, "currentConnection");
            if (field != null && field.trySetAccessible()) {
                return field;
            }
            LogFactory.getLog(DatabaseUse.class).warn("the check for a lock that is released before its transaction commits is off for"
                    + " JDBC, because the starter cannot read ConnectionHolder.currentConnection in this version of Spring; take the"
                    + " client's own locks only around a transaction");
            return null;
        }

        @Override
        public boolean getAsBoolean() {
            if (REMEMBERED == null || holder.getConnectionHandle() == null) {
                return false;
            }
            boolean used = ReflectionUtils.getField(REMEMBERED, holder) == null || holder.isOpen() && !wasBorrowed;
            wasBorrowed = holder.isOpen();
            holder.getConnection(); // so that it has something to forget
            return used;
        }
    }

    private static final class HibernateSensor implements BooleanSupplier, SessionEventListener {
        private static final long serialVersionUID = 1L;

        private boolean used;

        static BooleanSupplier on(EntityManagerHolder holder) {
            HibernateSensor sensor = new HibernateSensor();
            if (holder.getEntityManager().getDelegate() instanceof Session session) {
                session.addEventListeners(sensor);
            }
            return sensor;
        }

        @Override
        public void jdbcPrepareStatementStart() {
            used = true;
        }

        @Override
        public boolean getAsBoolean() {
            boolean wasUsed = used;
            used = false;
            return wasUsed;
        }
    }
}
