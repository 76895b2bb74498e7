package ticketlock.spring.frozen;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.commons.logging.LogFactory;
import org.hibernate.Version;
import org.springframework.asm.ClassReader;
import org.springframework.asm.Type;
import org.springframework.core.NativeDetector;
import org.springframework.core.io.ClassPathResource;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Checks that the application's Hibernate has all that this package uses. The JVM looks for a method only when it is first called, and most
 * calls here happen only after a rival's write. So an application could pass its tests, and fail under contention.
 *
 * <p>The class files of this package list what they refer to, so this reads them. Only what is reached by name has to be listed here.
 */
final class HibernateCheck {
    // The kinds of entry in a class file's constant pool.
    private static final int CLASS = 7;
    private static final int FIELD = 9;
    private static final int METHOD = 10;
    private static final int INTERFACE_METHOD = 11;

    private static final ClassLoader LOADER = HibernateCheck.class.getClassLoader();
    private static final String OWN_PACKAGE = HibernateCheck.class.getPackageName() + ".";
    private static final String HIBERNATE = "org.hibernate.";
    /** Applications with Boot 3.1 call fence() without these, and must keep working. docs/SPRING.md says what they cannot do. */
    private static final Set<String> MISSING_IN_HIBERNATE_6_2 = Set.of(
            "ComponentType.replacePropertyValues",
            "SessionBuilder.tenantIdentifier",
            "SessionImplementor.getTenantIdentifierValue",
            "SessionImplementor.setFetchBatchSize",
            "StatefulPersistenceContext." + Lookups.ROW_READER);
    private static final Set<String> MISSING = new HibernateCheck().findMissing();
    private static final boolean IS_USABLE = MISSING.isEmpty() || MISSING.equals(MISSING_IN_HIBERNATE_6_2);
    private static final AtomicBoolean HAS_WARNED = new AtomicBoolean();

    private final Set<String> followed = new HashSet<>();
    private final Map<Class<?>, Set<String>> signatures = new HashMap<>();
    private final Set<String> missing = new TreeSet<>();

    private HibernateCheck() {
    }

    static void requireUsable() {
        if (!IS_USABLE) {
            throw new IllegalStateException(complaint());
        }
    }

    /** A program that loads nothing before its fence needs no refresh. It works with any Hibernate, so it must not be refused. */
    static void warnOnceIfUnusable() {
        if (!IS_USABLE && !HAS_WARNED.getAndSet(true)) {
            LogFactory.getLog(HibernateCheck.class).warn(complaint());
        }
    }

    private static String complaint() {
        return "fence() cannot refresh entities with Hibernate " + Version.getVersionString() + ", which lacks "
                + String.join(", ", MISSING) + "; call claim() instead, as docs/SPRING.md describes";
    }

    private Set<String> findMissing() {
        if (!NativeDetector.inNativeImage()) { // that has no class files
            checkClass(OWN_PACKAGE + "SessionRefresh");
        }
        checkUsesByName();
        return missing;
    }

    private void checkUsesByName() {
        Class<?> context = load(HIBERNATE + "engine.internal.StatefulPersistenceContext");
        if (context != null) {
            expect(ReflectionUtils.findField(context, Lookups.ENTITY_MAP, HashMap.class) != null, context, Lookups.ENTITY_MAP);
            expect(ReflectionUtils.findMethod(context, Lookups.ROW_READER, (Class<?>[]) null) != null, context, Lookups.ROW_READER);
        }
        String olderEntry = HIBERNATE + "engine.internal.AbstractEntityEntry";
        String newerEntry = HIBERNATE + "engine.internal.EntityEntryImpl";
        Class<?> entry = load(ClassUtils.isPresent(newerEntry, LOADER) ? newerEntry : olderEntry);
        if (entry != null) {
            expect(ReflectionUtils.findMethod(entry, LoadedEntity.PREVIOUS_STATUS) != null, entry, LoadedEntity.PREVIOUS_STATUS);
        }
    }

    /** Follows the references of this package's classes, and only looks for those of Hibernate. */
    private void checkClass(String name) {
        if (name.startsWith(HIBERNATE)) {
            load(name);
        } else if (name.startsWith(OWN_PACKAGE) && followed.add(name)) {
            checkReferences(classFile(name));
        }
    }

    private void checkReferences(ClassReader file) {
        char[] buffer = new char[file.getMaxStringLength()];
        for (int index = 1; index < file.getItemCount(); index++) {
            int offset = file.getItem(index);
            int kind = offset == 0 ? 0 : file.readByte(offset - 1); // a long takes two indexes, and the second has no entry
            if (kind == CLASS) {
                checkClass(file.readUTF8(offset, buffer).replace('/', '.'));
            } else if (kind == FIELD || kind == METHOD || kind == INTERFACE_METHOD) {
                String owner = file.readClass(offset, buffer).replace('/', '.');
                int nameAndType = file.getItem(file.readUnsignedShort(offset + 2));
                checkMember(owner, file.readUTF8(nameAndType, buffer), file.readUTF8(nameAndType + 2, buffer));
            }
        }
    }

    private void checkMember(String ownerName, String name, String descriptor) {
        Class<?> owner = ownerName.startsWith(HIBERNATE) ? load(ownerName) : null;
        if (owner != null) {
            expect(signatures.computeIfAbsent(owner, HibernateCheck::signaturesOf).contains(name + descriptor), owner, name);
        }
    }

    /** Returns the name and the descriptor of each public member. */
    private static Set<String> signaturesOf(Class<?> type) {
        Set<String> all = new HashSet<>();
        for (Field field : type.getFields()) {
            all.add(field.getName() + Type.getDescriptor(field.getType()));
        }
        for (Constructor<?> constructor : type.getConstructors()) {
            all.add("<init>" + Type.getConstructorDescriptor(constructor));
        }
        for (Class<?> declaring : List.of(type, Object.class)) { // reflection leaves the methods of Object out of an interface
            for (Method method : declaring.getMethods()) {
                all.add(method.getName() + Type.getMethodDescriptor(method));
            }
        }
        return all;
    }

    private void expect(boolean found, Class<?> owner, String member) {
        if (!found) {
            missing.add(owner.getSimpleName() + "." + member);
        }
    }

    /** Returns null if the class is missing, and notes that. */
    private Class<?> load(String name) {
        try {
            return ClassUtils.forName(name, LOADER);
        } catch (ClassNotFoundException | LinkageError e) {
            missing.add(name);
            return null;
        }
    }

    private static ClassReader classFile(String name) {
        var resource = new ClassPathResource(name.replace('.', '/') + ".class", LOADER);
        try {
            return new ClassReader(resource.getContentAsByteArray());
        } catch (IOException e) {
            throw new UncheckedIOException("fence() cannot read its own class " + name, e);
        }
    }
}
