package example.bank;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Version;

/** The entity of docs/SPRING.md. */
@Entity
public class Account {
    @Id private String name;
    @Version private Long version;    // a safety net
    private long balance;

    public void add(long amount) {
        balance += amount;
    }

    // The constructors and getters follow.

    protected Account() {
    }

    public Account(String name, long balance) {
        this.name = name;
        this.balance = balance;
    }

    public long balance() {
        return balance;
    }
}
