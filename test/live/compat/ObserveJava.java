import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Prints the public API of the classes in a directory for packages_test.go, one fact a line. */
public final class ObserveJava {
    private static final Set<String> FACTS = new TreeSet<>();

    private ObserveJava() {
    }

    /** Takes the directory, which must be on the class path. */
    public static void main(String[] args) throws Exception {
        Path classes = Path.of(args[0]);
        try (Stream<Path> files = Files.walk(classes.resolve("ticketlock"))) {
            for (Path file : files.filter(path -> path.toString().endsWith(".class")).toList()) {
                String name = classes.relativize(file).toString().replace(".class", "").replace('/', '.');
                Class<?> type = Class.forName(name, false, ObserveJava.class.getClassLoader());
                if (isPublic(type)) {
                    observeType(type);
                }
            }
        }
        FACTS.forEach(System.out::println);
    }

    private static void fact(String subject, Object value) {
        FACTS.add(subject + " => " + value);
    }

    private static boolean isPublic(Class<?> type) {
        return type == null || Modifier.isPublic(type.getModifiers()) && isPublic(type.getEnclosingClass());
    }

    private static boolean isPromised(Member member) {
        return (member.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0 && !member.isSynthetic();
    }

    private static void observeType(Class<?> type) throws IllegalAccessException {
        String name = type.getName();
        fact(name, type.isInterface() ? "interface" : "class");
        if (type.isAnnotation()) {
            observeAttributes(type);
        } else if (!Modifier.isFinal(type.getModifiers()) && !type.isSealed()) {
            Stream<Method> toImplement = Stream.of(type.getMethods()).filter(m -> Modifier.isAbstract(m.getModifiers()));
            fact(name, "can be extended by implementing " + toImplement.map(Method::getName).sorted().toList());
        }
        for (Executable constructor : type.getDeclaredConstructors()) {
            observeCall("new " + name, constructor, name);
        }
        observeMembers(name, type);
    }

    /** An annotation may gain attributes, as long as they have defaults. */
    private static void observeAttributes(Class<?> annotation) {
        Set<String> required = new TreeSet<>();
        for (Method attribute : annotation.getDeclaredMethods()) {
            if (attribute.getDefaultValue() == null) {
                required.add(attribute.getName());
            } else {
                fact(annotation.getName() + "." + attribute.getName() + "()", "default \"" + attribute.getDefaultValue() + "\"");
            }
        }
        fact(annotation.getName(), "requires " + required);
    }

    /** Inherited members count as the type's own, so that one may move to a supertype. */
    private static void observeMembers(String name, Class<?> type) throws IllegalAccessException {
        if (type.getName().startsWith("ticketlock.")) {
            for (Method method : type.getDeclaredMethods()) {
                observeCall(name + "." + method.getName(), method, method.getGenericReturnType().getTypeName());
            }
            for (Field field : type.getDeclaredFields()) {
                observeField(name + "." + field.getName(), field);
            }
        }
        for (Class<?> parent : Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces())).toList()) {
            if (isPublic(parent)) {
                fact(name, "subtype of " + parent.getName());
            }
            observeMembers(name, parent);
        }
    }

    private static void observeCall(String name, Executable call, String result) {
        if (isPromised(call)) {
            String parameters = String.join(", ", names(call.getGenericParameterTypes())) + (call.isVarArgs() ? "..." : "");
            fact(name + "(" + parameters + ")", access(call) + " " + result + " throws " + names(call.getGenericExceptionTypes()));
        }
    }

    private static void observeField(String name, Field field) throws IllegalAccessException {
        if (isPromised(field)) {
            fact(name, access(field) + " " + field.getGenericType().getTypeName());
            if (Modifier.isStatic(field.getModifiers()) && field.trySetAccessible()) {
                fact(name, "is " + field.get(null));
            }
        }
    }

    private static String access(Member member) {
        return Modifier.toString(member.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED | Modifier.STATIC));
    }

    private static List<String> names(Type[] types) {
        return Arrays.stream(types).map(Type::getTypeName).toList();
    }
}
