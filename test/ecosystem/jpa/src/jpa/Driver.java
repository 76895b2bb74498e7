package jpa;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import javax.sql.DataSource;

/** Sits between the pool and the JDBC driver, where it sees every statement, whoever sends it. Only one thread runs at a time. */
final class Driver {
    private static final Pattern WRITE = Pattern.compile("(?i)(insert|update|delete) .*");

    private final List<Runnable> beforeNextWrite = new ArrayList<>();
    private long statements;

    DataSource watch(DataSource source) {
        return (DataSource) watch(DataSource.class, source, "");
    }

    long statements() {
        return statements;
    }

    /** Runs the action before the next prepared statement that writes. */
    void beforeNextWrite(Runnable action) {
        beforeNextWrite.add(action);
    }

    void forgetNextWrite() {
        beforeNextWrite.clear();
    }

    private Object watch(Class<?> type, Object target, String preparedSql) {
        return Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
            if (method.getName().startsWith("execute") || method.getName().equals("addBatch")) {
                sending(preparedSql);
            }
            Object result;
            try {
                result = method.invoke(target, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
            Class<?> returned = method.getReturnType();
            if (returned == Connection.class || Statement.class.isAssignableFrom(returned)) {
                return watch(returned, result, method.getName().startsWith("prepare") ? (String) arguments[0] : "");
            }
            return result;
        });
    }

    private void sending(String sql) {
        statements++;
        if (WRITE.matcher(sql).matches()) {
            beforeNextWrite.forEach(Runnable::run);
            forgetNextWrite();
        }
    }
}
