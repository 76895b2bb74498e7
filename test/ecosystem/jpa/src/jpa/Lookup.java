package jpa;

import jakarta.persistence.EntityManager;
import jakarta.persistence.LockModeType;
import java.util.List;
import wallets.Wallet;

/** The ways in which a program gets a wallet. */
enum Lookup {
    FIND("find"),
    FIND_FOR_UPDATE("findForUpdate"),
    REFERENCE("getReference"),
    QUERY("query"),
    QUERY_WITH_LINES("queryAndFetchLines"),
    NATIVE_QUERY("nativeQuery");

    private final String text;

    Lookup(String text) {
        this.text = text;
    }

    /** Returns null if there is no such wallet. */
    Wallet get(EntityManager entities, Key key) {
        String from = "SELECT w FROM " + key.type().getSimpleName() + " w";
        return switch (this) {
            case FIND -> entities.find(key.type(), key.id());
            case FIND_FOR_UPDATE -> entities.find(key.type(), key.id(), LockModeType.PESSIMISTIC_WRITE);
            case REFERENCE -> entities.getReference(key.type(), key.id());
            case QUERY -> first(entities.createQuery(from + " WHERE w.id = :id").setParameter("id", key.id()).getResultList());
            case QUERY_WITH_LINES -> first(entities.createQuery(from + " LEFT JOIN FETCH w.lines WHERE w.id = :id")
                    .setParameter("id", key.id()).getResultList());
            case NATIVE_QUERY -> first(entities.createNativeQuery("SELECT * FROM refund WHERE id = ?", key.type())
                    .setParameter(1, key.id()).getResultList());
        };
    }

    /** A native query is written only for refunds, since the accounts' inheritance needs columns that depend on Hibernate's version. */
    boolean worksFor(Key key) {
        return this != NATIVE_QUERY || key.isVersioned();
    }

    /** Says whether Hibernate may flush before it. */
    boolean flushes() {
        return this != FIND && this != REFERENCE;
    }

    private static Wallet first(List<?> found) {
        return found.isEmpty() ? null : (Wallet) found.get(0);
    }

    @Override
    public String toString() {
        return text;
    }
}
