package example.shop;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MapKeyColumn;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderBy;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.PostLoad;
import jakarta.persistence.SecondaryTable;
import jakarta.persistence.Transient;
import jakarta.persistence.Version;
import java.io.Serializable;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.Formula;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.NaturalId;
import org.hibernate.annotations.OptimisticLockType;
import org.hibernate.annotations.OptimisticLocking;
import org.hibernate.annotations.ParamDef;
import org.hibernate.annotations.SQLRestriction;

/** Entities with each kind of mapping that the fence has to deal with. The file shop.sql has their tables and rows. */
public final class Shop {
    private Shop() {
    }

    @Entity(name = "Refund")
    public static class Refund {
        @Id
        public long id;
        @Version
        public long version;
        @NaturalId(mutable = true)
        public String code;
        public long amount;
        @ElementCollection
        @CollectionTable(name = "refund_note")
        @Column(name = "note")
        public List<String> notes;
        @OneToMany(mappedBy = "refund")
        public List<Line> lines;

        /** A proxy passes on only the calls of methods. */
        public long amount() {
            return amount;
        }

        public String code() {
            return code;
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof Refund refund && code.equals(refund.code());
        }

        @Override
        public int hashCode() {
            return code.hashCode();
        }
    }

    @Entity(name = "Cart")
    public static class Cart {
        @Id
        public long id;
        public long total;
        public LocalDateTime touched;
        @Formula("(SELECT count(*) FROM line l WHERE l.cart_id = id)")
        public long lineCount;
        @Transient
        public long doubleTotal;
        @Embedded
        public Address address;
        @Convert(converter = SettingsAsText.class)
        public Settings settings;
        @ElementCollection
        @CollectionTable(name = "cart_item")
        @Column(name = "item")
        public List<String> items;
        @ElementCollection
        @CollectionTable(name = "cart_stop")
        @OrderColumn(name = "place")
        public List<Stop> stops;
        @ElementCollection
        @CollectionTable(name = "cart_price")
        @MapKeyColumn(name = "item")
        @Column(name = "price")
        public Map<String, Long> prices;
        @ElementCollection
        @CollectionTable(name = "cart_size")
        @OrderColumn(name = "place")
        @Column(name = "size")
        public int[] sizes;
        @ManyToMany
        @JoinTable(name = "cart_refund", inverseJoinColumns = @JoinColumn(name = "refund_id"))
        public Set<Refund> refunds;
        @OneToMany(mappedBy = "cart", cascade = CascadeType.ALL, orphanRemoval = true)
        @OrderBy("amount")
        @Filter(name = "atLeast")
        public List<Line> lines;

        @PostLoad
        void derive() {
            doubleTotal = 2 * total;
        }
    }

    @Embeddable
    public static class Address {
        public String city;
        @ElementCollection
        @CollectionTable(name = "cart_phone")
        @Column(name = "phone")
        public Set<String> phones;
    }

    @Embeddable
    public static class Stop {
        public String town;
    }

    /** It has no equals(). */
    public static class Settings {
        public String colour;
    }

    public static class SettingsAsText implements AttributeConverter<Settings, String> {
        @Override
        public String convertToDatabaseColumn(Settings settings) {
            return settings == null ? null : settings.colour;
        }

        @Override
        public Settings convertToEntityAttribute(String text) {
            Settings settings = new Settings();
            settings.colour = text;
            return settings;
        }
    }

    @Entity(name = "Line")
    @FilterDef(name = "atLeast", defaultCondition = "amount >= :least", parameters = @ParamDef(name = "least", type = Long.class))
    @Filter(name = "atLeast")
    public static class Line {
        @Id
        public long id;
        public long amount;
        @ManyToOne(fetch = FetchType.LAZY)
        public Cart cart;
        @ManyToOne
        public Refund refund;
        @OneToOne(mappedBy = "line")
        public Parcel parcel;
    }

    @Entity(name = "Parcel")
    @SecondaryTable(name = "parcel_detail")
    public static class Parcel {
        public static final Stop DEPOT = new Stop();

        @Id
        public long id;
        @OneToOne
        public Line line;
        @Embedded
        public Stop stop;
        @Embedded
        public Weight weight;
        @Column(table = "parcel_detail")
        public String remark;
    }

    @Embeddable
    public record Weight(Long grams) {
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

    @Embeddable
    public static class Origin {
        public String country;
        @Embedded
        public Stop stop;
    }

    @Entity(name = "Product")
    public static class Product {
        @Id
        public long id;
        @Version
        public long version;
        @Embedded
        public Money price;
        @Embedded
        public Origin origin;
    }

    @Embeddable
    public record Shelf(long aisle, String board) implements Serializable {
    }

    @Entity(name = "Stock")
    public static class Stock {
        @EmbeddedId
        public Shelf shelf;
        public long amount;
    }

    @Entity(name = "Delivery")
    @IdClass(Shelf.class)
    public static class Delivery {
        @Id
        public long aisle;
        @Id
        public String board;
        @Version
        public long version;
        public long amount;
    }

    @Entity(name = "Payment")
    @Inheritance(strategy = InheritanceType.JOINED)
    public static class Payment {
        @Id
        public long id;
        public long amount;
    }

    @Entity(name = "Card")
    public static class Card extends Payment {
        public String holder;
    }

    @Entity(name = "Invoice")
    public static class Invoice {
        @Id
        public long id;
        @Version
        public long version;
        public long amount;
        @ManyToOne(cascade = CascadeType.ALL)
        public Payment deposit;
        @ManyToMany(cascade = CascadeType.ALL)
        @JoinTable(name = "invoice_payment", inverseJoinColumns = @JoinColumn(name = "payment_id"))
        public Set<Payment> payments;
    }

    @Entity(name = "Member")
    @SQLRestriction("amount > 0")
    public static class Member {
        /** PostgreSQL pads this column with spaces, and MariaDB ignores its case. */
        @Id
        public String name;
        public long amount;
        @ElementCollection
        @CollectionTable(name = "member_badge")
        @Column(name = "badge")
        public Set<String> badges;
    }

    @Entity(name = "Rate")
    @Immutable
    public static class Rate {
        @Id
        public long id;
        public long amount;
    }

    @Entity(name = "Voucher")
    @OptimisticLocking(type = OptimisticLockType.ALL)
    @DynamicUpdate
    public static class Voucher {
        @Id
        public long id;
        public long amount;
    }
}
