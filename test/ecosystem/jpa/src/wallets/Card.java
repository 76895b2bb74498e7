package wallets;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** It has the ID of its wallet. */
@Entity
public class Card {
    @Id
    private long id;
    private long credit;

    protected Card() {
    }

    Card(long id) {
        this.id = id;
    }

    public long credit() {
        return credit;
    }

    public void setCredit(long credit) {
        this.credit = credit;
    }
}
