package ticketlock.spring;

import java.util.Collection;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.expression.TypeConverter;
import org.springframework.expression.spel.support.StandardTypeConverter;
import org.springframework.util.ClassUtils;

/** Turns the objects that Spring uses as keys into the names of locks. */
final class LockNames {
    /** Applies {@link #of} to the objects that an expression turns into text, as in {@code 'account/' + #account}. */
    static final TypeConverter PARTS = new StandardTypeConverter() {
        @Override
        public boolean canConvert(TypeDescriptor source, TypeDescriptor target) {
            return target.getType() == String.class || super.canConvert(source, target);
        }

        @Override
        public Object convertValue(Object value, TypeDescriptor source, TypeDescriptor target) {
            return value != null && target.getType() == String.class ? of(value) : super.convertValue(value, source, target);
        }
    };

    private LockNames() {
    }

    /** Refuses an object whose text would differ between processes, because their locks would not exclude each other. */
    static String of(Object key) {
        if (key instanceof String name) {
            return name;
        } else if (key == null) {
            throw new IllegalArgumentException("a lock's key must not be null");
        } else if (key instanceof Collection<?> || key.getClass().isArray()) {
            throw new IllegalArgumentException("a lock's key must be one name; to lock several, use Client.lock(names)");
        } else if (ClassUtils.getMethod(key.getClass(), "toString").getDeclaringClass() == Object.class) {
            throw new IllegalArgumentException("a " + key.getClass().getName() + " cannot be a lock's key, because it has no toString()");
        }
        return key.toString();
    }
}
