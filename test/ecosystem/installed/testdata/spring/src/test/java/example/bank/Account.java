package example.bank;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Version;
import java.util.ArrayList;
import java.util.List;

/** The entity of docs/SPRING.md, with a collection that a user might add. */
@Entity
public class Account {
    @Id private String name;
    @Version private Long version;    // required: it fails the write of an outdated account
    private long balance;

    public void add(long amount) {
        balance += amount;
    }

    // The constructors and getters follow.

    @OneToMany(mappedBy = "account", cascade = CascadeType.ALL, orphanRemoval = true)
    private List<Booking> bookings = new ArrayList<>();

    protected Account() {
    }

    public Account(String name, long balance) {
        this.name = name;
        this.balance = balance;
    }

    public long balance() {
        return balance;
    }

    public List<Booking> bookings() {
        return bookings;
    }
}
