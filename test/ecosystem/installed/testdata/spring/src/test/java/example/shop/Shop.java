package example.shop;

import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OrderBy;
import jakarta.persistence.Version;
import java.util.List;

/** The entities of ClaimTest. The file shop.sql has their tables and rows. */
public final class Shop {
    private Shop() {
    }

    @Entity(name = "Refund")
    public static class Refund {
        @Id
        public long id;
        @Version
        public long version;
        public long amount;

        /** A proxy passes on only the calls of methods. */
        public long amount() {
            return amount;
        }
    }

    @Entity(name = "Cart")
    public static class Cart {
        @Id
        public long id;
        public long total;
        @Embedded
        public Address address;
        @ElementCollection
        @CollectionTable(name = "cart_item")
        @Column(name = "item")
        public List<String> items;
        @OneToMany(mappedBy = "cart", cascade = CascadeType.ALL, orphanRemoval = true)
        @OrderBy("amount")
        public List<Line> lines;
    }

    @Embeddable
    public static class Address {
        public String city;
    }

    @Entity(name = "Line")
    public static class Line {
        @Id
        public long id;
        public long amount;
        @ManyToOne(fetch = FetchType.LAZY)
        public Cart cart;
    }

    /** It is immutable, although Hibernate cannot tell. */
    @Embeddable
    public static final class Money {
        private final long cents;

        Money() {
            this(0);
        }

        public Money(long cents) {
            this.cents = cents;
        }

        public long cents() {
            return cents;
        }
    }

    @Entity(name = "Product")
    public static class Product {
        @Id
        public long id;
        @Version
        public long version;
        @Embedded
        public Money price;
    }

    @Entity(name = "Payment")
    public static class Payment {
        @Id
        public long id;
        public long amount;
    }
}
