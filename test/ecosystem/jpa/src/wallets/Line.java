package wallets;

import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;

/** It belongs to an account or to a refund. Loading it also resolves its refund, which is no lookup by the program. */
@Entity
public class Line {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    private Long id;
    private long amount;
    @ManyToOne(fetch = FetchType.LAZY)
    private Account account;
    @ManyToOne
    private Refund refund;

    protected Line() {
    }

    Line(Wallet owner, long amount) {
        this.amount = amount;
        if (owner instanceof Account owningAccount) {
            account = owningAccount;
        } else {
            refund = (Refund) owner;
        }
    }

    public long amount() {
        return amount;
    }
}
