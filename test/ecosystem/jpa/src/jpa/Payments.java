package jpa;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import jpa.Key.Kind;
import wallets.Account;
import wallets.Part;
import wallets.Refund;

/** Lists refunds, pays each into an account of its own under that account's lock, and counts the statements for that at the driver. */
record Payments(Application application, Fencing fencing, boolean inOneTransaction) {
    private static final List<Integer> LENGTHS = List.of(4, 8, 16);
    /** A refund's account has the refund's ID plus this. */
    private static final long ACCOUNTS = 1000;

    /** Returns the counts for lists of three lengths, each twice the one before. */
    List<Long> statements() {
        return LENGTHS.stream().map(this::statements).toList();
    }

    /** If the counts grow in proportion, the second difference is twice the first. Growth with the square makes it up to four times. */
    static Optional<String> fault(List<Long> statements) {
        boolean proportional = statements.get(2) - statements.get(1) <= 2 * (statements.get(1) - statements.get(0));
        return proportional ? Optional.empty() : Optional.of("the statements grow faster than the list");
    }

    private long statements(int length) {
        List<Key> wallets = new ArrayList<>();
        LongStream.rangeClosed(1, length).forEach(id -> {
            wallets.add(new Key(Kind.REFUND, id));
            wallets.add(new Key(Kind.ACCOUNT, ACCOUNTS + id));
        });
        application.startOver(wallets);
        long before = application.driver.statements();
        if (inOneTransaction) {
            application.methods.transaction(this::payAll);
        } else {
            application.request(true, this::payAll);
        }
        long statements = application.driver.statements() - before;
        int paid = application.jdbc.queryForObject("SELECT count(*) FROM account WHERE balance = 3 + 4", Integer.class);
        if (paid != length) {
            throw new IllegalStateException("only " + paid + " of " + length + " payments are in the database");
        }
        return statements;
    }

    /** Every payment leaves more entities and collections in the persistence context. */
    private void payAll() {
        for (Refund refund : application.entities.createQuery("SELECT r FROM Refund r ORDER BY r.id", Refund.class).getResultList()) {
            refund.amounts(Part.LINES).sum();
            application.methods.locked("account" + (ACCOUNTS + refund.id()), () -> {
                fencing.call().run();
                Account account = application.entities.find(Account.class, ACCOUNTS + refund.id());
                List.of(Part.BALANCE, Part.ITEMS, Part.CARD).forEach(part -> account.amounts(part).add(4));
            });
        }
    }

    @Override
    public String toString() {
        return "lists of " + LENGTHS + " payments in one " + (inOneTransaction ? "transaction" : "request") + ", with " + fencing;
    }
}
