package wallets;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embedded;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.OrderColumn;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The entity that the programs work on. It has one {@link Part} for each way in which JPA can store something. */
@MappedSuperclass
public abstract class Wallet {
    @Id
    private long id;
    private long balance;
    @Embedded
    private Address address = new Address();
    @Convert(converter = Settings.AsNumber.class)
    private Settings settings = new Settings();
    @ElementCollection
    private List<Long> items = new ArrayList<>();
    @ElementCollection(fetch = FetchType.EAGER)
    private Set<Long> tags = new HashSet<>();
    @ElementCollection
    @OrderColumn
    private List<Long> history = new ArrayList<>();
    @ElementCollection
    private Map<String, Long> notes = new HashMap<>();
    @ManyToOne(fetch = FetchType.LAZY, cascade = CascadeType.ALL)
    private Card card;

    /** Prepares a new wallet, in which every part holds the amounts 1 and 2. */
    public Wallet open(long newId) {
        id = newId;
        card = new Card(newId);
        for (Part part : Part.values()) {
            amounts(part).add(1);
            amounts(part).add(2);
        }
        return this;
    }

    public long id() {
        return id;
    }

    /** The result stays with the object that the part is now, as a program's variable would. It loads nothing that is lazy. */
    public Amounts amounts(Part part) {
        return switch (part) {
            case BALANCE -> Amounts.inField(() -> balance, sum -> balance = sum);
            case ADDRESS -> address.amounts();
            case SETTINGS -> settings.amounts();
            case ITEMS -> Amounts.inCollection(items);
            case TAGS -> Amounts.inCollection(tags);
            case HISTORY -> Amounts.inCollection(history);
            case NOTES -> Amounts.inMap(notes);
            case LINES -> amountsIn(lines());
            case CARD -> Amounts.inField(card::credit, card::setCredit);
        };
    }

    protected abstract List<Line> lines();

    private Amounts amountsIn(List<Line> lines) {
        return Amounts.inCollection(lines, amount -> lines.add(new Line(this, amount)), Line::amount);
    }
}
