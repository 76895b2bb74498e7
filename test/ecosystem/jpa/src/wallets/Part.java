package wallets;

import java.util.Locale;

/** The parts of a {@link Wallet}. */
public enum Part {
    /** A column. */
    BALANCE,
    /** An embeddable. */
    ADDRESS,
    /** A mutable value with a converter. */
    SETTINGS,
    /** A list without an order, which Hibernate writes anew after each change. */
    ITEMS,
    /** A set that is loaded with its wallet. */
    TAGS,
    /** A list with an order. */
    HISTORY,
    /** A map. */
    NOTES,
    /** A list of entities that refer back to the wallet, and are deleted when they leave the list. */
    LINES,
    /** A column of another entity, behind a lazy reference. */
    CARD;

    /** Says whether a change increases the wallet's version, if that has one. */
    public boolean changesVersion() {
        return this != LINES && this != CARD;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
