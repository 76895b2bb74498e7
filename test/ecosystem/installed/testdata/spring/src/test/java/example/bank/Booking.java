package example.bank;

import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;

/** Gives an account a collection that a caller can keep across a deposit. */
@Entity
public class Booking {
    @Id private long id;
    @ManyToOne(fetch = FetchType.LAZY) private Account account;

    protected Booking() {
    }

    public Booking(long id, Account account) {
        this.id = id;
        this.account = account;
    }
}
