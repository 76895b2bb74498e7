package jpa;

import java.util.Locale;
import wallets.Account;
import wallets.Customer;
import wallets.Part;
import wallets.Refund;
import wallets.Wallet;

/** Identifies a wallet. Its text, such as "account1", names both the wallet's lock and a program's variable for it. */
record Key(Kind kind, long id) {
    enum Kind { ACCOUNT, REFUND, CUSTOMER }

    /** One part of one wallet. */
    record Cell(Key key, Part part) {
        @Override
        public String toString() {
            return key + "." + part;
        }
    }

    Class<? extends Wallet> type() {
        return switch (kind) {
            case ACCOUNT -> Account.class;
            case REFUND -> Refund.class;
            case CUSTOMER -> Customer.class;
        };
    }

    Wallet newWallet() {
        Wallet wallet = switch (kind) {
            case ACCOUNT -> new Account();
            case REFUND -> new Refund();
            case CUSTOMER -> new Customer();
        };
        return wallet.open(id);
    }

    boolean isVersioned() {
        return kind == Kind.REFUND;
    }

    String table() {
        return isVersioned() ? "refund" : "account";
    }

    Cell cell(Part part) {
        return new Cell(this, part);
    }

    @Override
    public String toString() {
        return kind.name().toLowerCase(Locale.ROOT) + id;
    }
}
