package jpa;

import java.util.List;
import java.util.function.Consumer;
import jpa.Key.Cell;

/** A statement of a program: how it is printed, which statements it contains, and how it is run. */
record Step(String text, List<Step> body, Consumer<Actor> action) {
    private Step(String text, Consumer<Actor> action) {
        this(text, List.of(), action);
    }

    void print(StringBuilder out, String indent) {
        out.append(indent).append(text);
        if (!body.isEmpty()) {
            out.append(" {\n");
            body.forEach(step -> step.print(out, indent + "    "));
            out.append(indent).append('}');
        }
        out.append('\n');
    }

    static Step transaction(List<Step> body) {
        return new Step("@Transactional", body, actor -> actor.inTransaction(body));
    }

    static Step readOnlyTransaction(List<Step> body) {
        return new Step("@Transactional(readOnly)", body, actor -> actor.inReadOnlyTransaction(body));
    }

    static Step locked(Key key, List<Step> body) {
        return new Step("@TicketLock(" + key + ") @Transactional", body, actor -> actor.inLockedMethod(key, body));
    }

    static Step lockedInNewTransaction(Key key, List<Step> body) {
        return new Step("@TicketLock(" + key + ") @Transactional(REQUIRES_NEW)", body, actor -> actor.inLockedNewTransaction(key, body));
    }

    /** Another request, which runs to its end while the program stands still. */
    static Step rival(Step call) {
        return new Step("meanwhile, a rival", List.of(call), actor -> actor.letRivalRun(call));
    }

    static Step fence() {
        return new Step("claim()", Actor::fence);
    }

    /** The successor is a rival's call, or empty. */
    static Step loseLock(Key key, Actor.Moment moment, List<Step> successor) {
        return new Step("the lock " + key + " is lost " + moment, successor, actor -> actor.loseLock(key, moment, successor));
    }

    static Step lookUp(Key key, Lookup lookup) {
        return new Step(key + " = " + lookup + "(" + key.id() + ")", actor -> actor.lookUp(key, lookup));
    }

    static Step list(List<Key> keys) {
        return new Step(keys + " = queryAll()", actor -> actor.list(keys));
    }

    static Step read(Cell cell) {
        return new Step("read " + cell, actor -> actor.read(cell));
    }

    static Step keep(Cell cell) {
        return new Step(holder(cell, true) + " = " + cell, actor -> actor.keep(cell));
    }

    static Step add(Cell cell, boolean kept, long amount) {
        return new Step(holder(cell, kept) + ".add(" + amount + ")", actor -> actor.add(cell, kept, amount));
    }

    static Step remove(Cell cell, boolean kept, long amount) {
        return new Step(holder(cell, kept) + ".remove(" + amount + ")", actor -> actor.remove(cell, kept, amount));
    }

    static Step clear(Cell cell, boolean kept) {
        return new Step(holder(cell, kept) + ".clear()", actor -> actor.remove(cell, kept, ~0));
    }

    private static String holder(Cell cell, boolean kept) {
        return kept ? cell.part() + "Of" + cell.key().id() : cell.toString();
    }

    static Step checkVersion(Key key) {
        return new Step("lock(" + key + ", OPTIMISTIC_FORCE_INCREMENT)", actor -> actor.checkVersion(key));
    }

    static Step save(Key key) {
        return new Step("merge(" + key + ")", actor -> actor.save(key));
    }

    static Step create(Key key) {
        return new Step("persist(" + key + " = new)", actor -> actor.create(key));
    }

    static Step delete(Key key) {
        return new Step("remove(" + key + ")", actor -> actor.delete(key));
    }

    static Step deleteWithSql(Key key) {
        return new Step("flush(), and delete " + key + " with SQL", actor -> actor.deleteWithSql(key));
    }

    static Step flush() {
        return new Step("flush()", Actor::flush);
    }

    static Step flushAndClear() {
        return new Step("flush(), and clear the persistence context", Actor::flushAndClear);
    }

    static Step decline() {
        return new Step("throw Declined", actor -> {
            throw new Declined();
        });
    }

    /** The program's own reason for a rollback. */
    static final class Declined extends RuntimeException {
        private static final long serialVersionUID = 1;
    }
}
