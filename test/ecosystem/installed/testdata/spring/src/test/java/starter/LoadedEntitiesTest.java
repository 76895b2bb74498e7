package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import example.shop.Shop.Address;
import example.shop.Shop.Card;
import example.shop.Shop.Cart;
import example.shop.Shop.Delivery;
import example.shop.Shop.Invoice;
import example.shop.Shop.Line;
import example.shop.Shop.Member;
import example.shop.Shop.Money;
import example.shop.Shop.Origin;
import example.shop.Shop.Parcel;
import example.shop.Shop.Payment;
import example.shop.Shop.Product;
import example.shop.Shop.Rate;
import example.shop.Shop.Refund;
import example.shop.Shop.Settings;
import example.shop.Shop.Shelf;
import example.shop.Shop.Stock;
import example.shop.Shop.Stop;
import example.shop.Shop.Voucher;
import example.shop.Shop.Weight;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityNotFoundException;
import jakarta.persistence.LockModeType;
import jakarta.persistence.OptimisticLockException;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.stat.Statistics;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.condition.EnabledIf;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Held;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TransactionalLock;

/** What fence() does with entities that were loaded before it. Most tests are a request that reads, and locks after a rival's write. */
class LoadedEntitiesTest extends WithShop {
    private static final String NEW_VERSION = "UPDATE refund SET version = version + 1, amount = amount + 10 WHERE id = 1";
    private static final String NEW_TOTAL = "UPDATE cart SET total = 20";

    private void fenced(Runnable work) {
        in.lockedTransaction(() -> {
            fence.fence();
            work.run();
        });
    }

    private Session session() {
        return entities.unwrap(Session.class);
    }

    /** Makes a test of each case, as a request of its own on fresh rows. */
    private <T> Stream<DynamicTest> eachInRequest(Map<String, T> cases, Consumer<T> test) {
        return cases.entrySet().stream().map(named -> DynamicTest.dynamicTest(named.getKey(), () -> {
            resetShop();
            inRequest(() -> test.accept(named.getValue()));
        }));
    }

    // Unchanged rows

    @Test
    void anUnchangedEntityKeepsItsPartsAndItsUnflushedChanges() {
        in.transaction(() -> {
            Cart cart = wholeCart();
            var items = cart.items;
            var lines = cart.lines;
            var address = cart.address;
            Settings settings = cart.settings;
            cart.total++;
            items.add("c");
            lines.add(newLine(3, cart));
            entities.persist(newLine(4, null));
            entities.remove(entities.find(Payment.class, 1L));
            fenced(WithDatabase::nothing);
            assertThat(number("SELECT total FROM cart")).as("the fence does not flush").isEqualTo(10);
            items.remove("a");
            lines.remove(1);
            address.city = "new";
            settings.colour = "blue";
        });
        assertThat(texts("SELECT concat(total, city, settings) FROM cart")).containsExactly("11newblue");
        assertThat(texts("SELECT item FROM cart_item")).containsExactly("b", "c");
        assertThat(texts("SELECT id FROM line")).containsExactly("1", "3", "4");
        assertThat(texts("SELECT id FROM payment")).isEmpty();
    }

    @Test
    void whatIsNotLoadedStaysSo() {
        inRequest(() -> {
            Refund proxy = entities.getReference(Refund.class, 2L);
            Cart cart = entities.find(Cart.class, 1L);
            rival(NEW_TOTAL, "UPDATE refund SET version = 1, amount = 20", "INSERT INTO cart_item VALUES (1, 'c')");
            fenced(() -> {
                assertThat(List.of(proxy, cart.items, cart.lines)).noneMatch(Hibernate::isInitialized);
                assertThat(proxy.amount()).isEqualTo(20);
                assertThat(cart.items).hasSize(3);
            });
        });
    }

    @Test
    void theProgramsOwnFlushesAreNoConflict() {
        inRequest(() -> {
            Cart cart = wholeCart();
            in.transaction(() -> cart.touched = LocalDateTime.of(2020, 1, 1, 0, 0, 0, 123_456_789));
            in.transaction(() -> {
                cart.total++; // the row has a rounded time
                in.lock("first", fence::fence);
                cart.lines.add(newLine(3, cart));
                entities.flush();
                jdbc.update("UPDATE cart SET city = 'trigger'");
                cart.total++; // the row has another city, and the formula another result
                in.lock("second", fence::fence);
                assertThat(cart.lineCount).isEqualTo(3);
            });
        });
        assertThat(texts("SELECT concat(total, city) FROM cart")).containsExactly("12trigger");
    }

    @Test
    void aLineThatIsInsertedBeforeItsCollectionIsFlushedIsNoConflict() {
        in.transaction(() -> {
            Cart cart = wholeCart();
            jdbc.update("INSERT INTO line VALUES (3, 30, 1, NULL)"); // as persist does for a generated ID
            cart.lines.add(entities.find(Line.class, 3L));
            cart.lines.add(newLine(4, cart));
            fenced(WithDatabase::nothing);
        });
        assertThat(texts("SELECT id FROM line")).containsExactly("1", "2", "3", "4");
    }

    @Test
    void aLineThatIsAddedBeforeItsCollectionIsLoadedIsKept() {
        in.transaction(() -> {
            Cart cart = entities.find(Cart.class, 1L);
            cart.lines.add(newLine(3, cart));
            assertThat(cart.lines).hasSize(3);
            fenced(() -> assertThat(cart.lines).hasSize(3));
        });
        assertThat(texts("SELECT id FROM line")).containsExactly("1", "2", "3");
    }

    // Changed rows without a new version

    @Test
    void aCleanEntityIsUpdatedInPlace() {
        inRequest(() -> {
            Cart cart = wholeCart();
            var phones = cart.address.phones;
            var items = cart.items;
            var stops = cart.stops;
            var prices = cart.prices;
            var refundsOfCart = cart.refunds;
            var lines = cart.lines;
            Stop secondStop = stops.get(1);
            rival("UPDATE cart SET total = 20, city = 'rival', settings = 'green'", "INSERT INTO cart_phone VALUES (1, 'rival')",
                    "UPDATE cart_item SET item = 'rival' WHERE item = 'a'", "UPDATE cart_stop SET town = 'rival' WHERE place = 0",
                    "INSERT INTO cart_price VALUES (1, 'rival', 2)", "INSERT INTO cart_size VALUES (1, 1, 2000)",
                    "UPDATE cart_refund SET refund_id = 2", "DELETE FROM line WHERE id = 2", "INSERT INTO line VALUES (3, 5, 1, 2)");
            fenced(() -> {
                assertThat(List.of(cart.total, cart.doubleTotal, cart.address.city, cart.settings.colour))
                        .isEqualTo(List.of(20L, 40L, "rival", "green"));
                assertThat(phones).containsExactlyInAnyOrder("a", "rival");
                assertThat(items).containsExactlyInAnyOrder("rival", "b");
                assertThat(stops).extracting(stop -> stop.town).containsExactly("rival", "b");
                assertThat(prices).isEqualTo(Map.of("a", 1L, "rival", 2L));
                assertThat(cart.sizes).containsExactly(1000, 2000);
                assertThat(refundsOfCart).containsExactly(entities.find(Refund.class, 2L));
                assertThat(lines).containsExactly(entities.find(Line.class, 3L), entities.find(Line.class, 1L));
                cart.address.city += "!";
                phones.remove("a");
                items.add("c");
                secondStop.town = "mine";
                prices.put("a", 3L);
                cart.sizes[0]++;
                refundsOfCart.add(refund());
                lines.remove(0);
            });
        });
        assertThat(texts("SELECT concat(total, city, settings) FROM cart")).containsExactly("20rival!green");
        assertThat(texts("SELECT phone FROM cart_phone")).containsExactly("rival");
        assertThat(texts("SELECT item FROM cart_item")).containsExactly("b", "c", "rival");
        assertThat(texts("SELECT concat(place, town) FROM cart_stop")).containsExactly("0rival", "1mine");
        assertThat(texts("SELECT concat(item, price) FROM cart_price")).containsExactly("a3", "rival2");
        assertThat(texts("SELECT size FROM cart_size")).containsExactly("1001", "2000");
        assertThat(texts("SELECT refund_id FROM cart_refund")).containsExactly("1", "2");
        assertThat(texts("SELECT id FROM line")).containsExactly("1");
    }

    @Test
    void everyKindOfMappingIsUpdatedAndNotWritten() {
        inRequest(() -> {
            Line line = entities.find(Line.class, 1L);
            Parcel parcel = line.parcel;
            Stock stock = entities.find(Stock.class, new Shelf(1, "a"));
            Delivery delivery = entities.find(Delivery.class, new Shelf(1, "a"));
            Card card = (Card) entities.find(Payment.class, 1L);
            Rate rate = entities.find(Rate.class, 1L);
            Voucher readOnly = entities.find(Voucher.class, 1L);
            session().setReadOnly(readOnly, true);
            Refund refund = refund();
            Hibernate.initialize(refund.notes);
            rival("UPDATE line SET refund_id = 2, cart_id = NULL WHERE id = 1", "UPDATE parcel SET line_id = NULL, grams = 20, town = NULL",
                    "UPDATE parcel_detail SET remark = 'rival'", "UPDATE stock SET amount = 20", "UPDATE delivery SET amount = 20",
                    "UPDATE card SET holder = 'rival'", "UPDATE rate SET amount = 20", "UPDATE voucher SET amount = 20",
                    "UPDATE refund SET code = 'rival' WHERE id = 1", "UPDATE refund_note SET note = 'rival'");
            Statistics statistics = statistics();
            in.lockedTransaction(() -> {
                fence.fenceAndRefresh(readOnly);
                assertThat(line.refund).isSameAs(entities.find(Refund.class, 2L));
                assertThat(Arrays.asList(line.cart, line.parcel, parcel.line, parcel.stop)).containsOnlyNulls();
                assertThat(parcel.weight).isEqualTo(new Weight(20L));
                assertThat(List.of(parcel.remark, card.holder, refund.code, refund.notes.get(0))).containsOnly("rival");
                assertThat(List.of(stock.amount, delivery.amount, rate.amount, readOnly.amount)).containsOnly(20L);
                assertThat(session().isReadOnly(readOnly)).isTrue();
                assertThat(session().bySimpleNaturalId(Refund.class).load("rival")).isSameAs(refund);
                assertThat(session().bySimpleNaturalId(Refund.class).load("first")).isNull();
            });
            assertThat(statistics.getEntityUpdateCount() + statistics.getCollectionUpdateCount()).isZero();
        });
    }

    @Test
    void aCollectionFollowsTheOrderAndTheHashCodesOfItsElements() {
        inRequest(() -> {
            Cart cart = wholeCart();
            rival("UPDATE line SET amount = 30 WHERE id = 1", "UPDATE refund SET code = 'rival' WHERE id = 1");
            fenced(() -> {
                assertThat(cart.lines).extracting(line -> line.id).containsExactly(2L, 1L);
                assertThat(cart.refunds.contains(refund())).isTrue();
            });
        });
    }

    @Test
    void anIdMayBeSpelledInAnotherWayThanInItsRow() {
        inRequest(() -> {
            jdbc.update("INSERT INTO member VALUES ('bob', 10)");
            Member member = entities.find(Member.class, Database.isPostgreSQL() ? "bob" : "BOB");
            rival("UPDATE member SET amount = 20");
            fenced(() -> assertThat(member.amount).isEqualTo(20));
        });
    }

    @Test
    void aLoopOverACollectionSurvivesItsUpdate() {
        inRequest(() -> {
            Cart cart = wholeCart();
            for (String item : cart.items) {
                rival("INSERT INTO cart_item VALUES (1, '" + item + item + "')");
                fenced(() -> counter().increment());
            }
            assertThat(cart.items).containsExactlyInAnyOrder("a", "b", "aa", "bb");
        });
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void aFilterAppliesToCollectionsAndHidesNoEntity() {
        inRequest(() -> {
            Line small = entities.find(Line.class, 1L);
            session().enableFilter("atLeast").setParameter("least", 15L);
            Cart cart = (Cart) Hibernate.unproxy(small.cart);
            assertThat(cart.lines).hasSize(1);
            rival("UPDATE line SET amount = 11 WHERE id = 1", "INSERT INTO line VALUES (3, 30, 1, NULL)");
            fenced(() -> {
                assertThat(small.amount).isEqualTo(11);
                assertThat(cart.lines).extracting(line -> line.id).containsExactly(2L, 3L);
            });
        });
    }

    @Test
    void aRemovedEntityDoesNotComeBackThroughACollection() {
        inRequest(() -> {
            Cart cart = wholeCart();
            rival("INSERT INTO line VALUES (3, 30, 1, NULL), (4, 40, 1, NULL)");
            in.transaction(() -> {
                entities.remove(entities.find(Line.class, 3L));
                fenced(() -> assertThat(cart.lines).extracting(line -> line.id).containsExactly(1L, 2L, 4L));
            });
        });
        assertThat(texts("SELECT id FROM line")).containsExactly("1", "2", "4");
    }

    @Test
    void aSharedEmbeddableIsNotChangedForItsOtherUsers() {
        inRequest(() -> {
            Parcel first = entities.find(Parcel.class, 1L);
            Parcel second = entities.find(Parcel.class, 2L);
            in.transaction(() -> first.stop = second.stop);
            rival("UPDATE parcel SET town = 'rival' WHERE id = 1");
            fenced(() -> assertThat(List.of(first.stop.town, second.stop.town)).containsExactly("rival", "old"));
            in.transaction(() -> first.stop = Parcel.DEPOT);
            rival("UPDATE parcel SET town = 'again' WHERE id = 1");
            fenced(() -> assertThat(first.stop.town).isEqualTo("again"));
        });
        assertThat(Parcel.DEPOT.town).isNull();
    }

    /** The program may have handed any of these objects on, to a constant, a response or a new entity. */
    @TestFactory
    Stream<DynamicTest> aRefreshWritesIntoNoValueThatTheEntityHad() {
        Map<String, Consumer<Product>> refreshes = Map.of(
                "by the fence", product -> fenced(WithDatabase::nothing),
                "by a lookup", product -> {
                    rival("UPDATE product SET version = 1");
                    fenced(() -> entities.find(Product.class, 1L));
                },
                "by name", product -> {
                    rival("UPDATE product SET version = 1");
                    in.lockedTransaction(() -> fence.fenceAndRefresh(product));
                });
        return eachInRequest(refreshes, refresh -> {
            Product product = entities.find(Product.class, 1L);
            Cart cart = wholeCart();
            Money immutable = product.price;
            Origin mutable = product.origin;
            Stop nested = product.origin.stop;
            Address withCollection = cart.address;
            Stop element = cart.stops.get(0);
            Settings converted = cart.settings;
            int[] array = cart.sizes;
            rival("UPDATE product SET cents = 99, country = 'rival', town = 'rival'", "UPDATE cart SET city = 'rival', settings = 'rival'",
                    "UPDATE cart_stop SET town = 'rival'", "UPDATE cart_size SET size = 99");
            refresh.accept(product);

            assertThat(List.of(product.origin.country, product.origin.stop.town, cart.address.city, cart.stops.get(0).town,
                    cart.settings.colour)).containsOnly("rival");
            assertThat(product.price.cents()).isEqualTo(99);
            assertThat(cart.sizes).containsExactly(99);

            assertThat(immutable.cents()).isEqualTo(10);
            assertThat(List.of(mutable.country, mutable.stop.town, nested.town, withCollection.city)).containsOnly("old");
            assertThat(element.town).isEqualTo("a");
            assertThat(converted.colour).isEqualTo("red");
            assertThat(array).containsExactly(1000);
        });
    }

    @Test
    void theEntitiesOfEveryEntityManagerAreUpdated() {
        try (EntityManager other = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource("another unit", new EntityManagerHolder(other));
            Payment payment = other.find(Payment.class, 1L);
            Refund refund = other.find(Refund.class, 1L);
            rival("UPDATE payment SET amount = 20", NEW_VERSION);
            in.lockedTransaction(() -> fence.fenceAndRefresh(refund));
            assertThat(List.of(payment.amount, refund.amount)).containsOnly(20L);
        } finally {
            TransactionSynchronizationManager.unbindResource("another unit");
        }
    }

    private record Conflict(Consumer<Cart> mine, String rivals) {
    }

    @TestFactory
    Stream<DynamicTest> anUnflushedChangeToAChangedEntityIsRefused() {
        String newItem = "INSERT INTO cart_item VALUES (1, 'rival')";
        return eachInRequest(Map.of(
                "the same column", new Conflict(cart -> cart.total++, NEW_TOTAL),
                "an embeddable", new Conflict(cart -> cart.address.city = "mine", NEW_TOTAL),
                "a converted value", new Conflict(cart -> cart.settings.colour = "mine", NEW_TOTAL),
                "an element", new Conflict(cart -> cart.stops.get(0).town = "mine", NEW_TOTAL),
                "a removal", new Conflict(cart -> entities.remove(cart), NEW_TOTAL),
                "a column beside a collection", new Conflict(cart -> cart.total++, newItem),
                "the same collection", new Conflict(cart -> cart.items.add("mine"), newItem),
                "a replaced collection", new Conflict(cart -> cart.items = List.of("mine"), newItem),
                "a new line", new Conflict(cart -> cart.lines.clear(), "INSERT INTO line VALUES (3, 30, 1, NULL)"),
                "a moved line", new Conflict(cart -> cart.lines.remove(0), "UPDATE line SET cart_id = NULL WHERE id = 2")), conflict -> {
                    Cart cart = wholeCart();
                    rival(conflict.rivals());
                    assertThatThrownBy(() -> in.transaction(() -> {
                        conflict.mine().accept(cart);
                        fenced(WithDatabase::nothing);
                    })).isInstanceOf(IllegalStateException.class).hasMessageContainingAll("Cart with the ID 1", "not flushed");
                });
    }

    @TestFactory
    Stream<DynamicTest> aChangeToAnObjectThatHadToBeReplacedFailsTheCommit() {
        Map<String, Function<Cart, Runnable>> keepAndChange = Map.of(
                "a converted value", cart -> later(cart.settings, settings -> settings.colour = "mine"),
                "an element", cart -> later(cart.stops.get(0), stop -> stop.town = "mine"),
                "an embeddable", cart -> later(entities.find(Parcel.class, 1L).stop, stop -> stop.town = "mine"),
                "an embeddable with a collection", cart -> later(cart.address, address -> address.city = "mine"),
                "a nested embeddable", cart -> later(entities.find(Product.class, 1L).origin.stop, stop -> stop.town = "mine"),
                "an array", cart -> later(cart.sizes, sizes -> sizes[0]++),
                "a view", cart -> later(cart.prices.keySet(), keys -> keys.remove("a")),
                "an iterator", cart -> {
                    Iterator<Stop> stops = cart.stops.iterator();
                    stops.next();
                    return stops::remove;
                });
        return eachInRequest(keepAndChange, keep -> {
            Runnable change = keep.apply(wholeCart());
            rival("UPDATE cart SET settings = 'rival', city = 'rival'", "UPDATE cart_stop SET town = 'rival'",
                    "UPDATE parcel SET town = NULL", "UPDATE product SET country = 'rival'", "UPDATE cart_size SET size = 2000",
                    "UPDATE cart_price SET price = 2");
            fenced(WithDatabase::nothing);
            assertThatThrownBy(() -> in.transaction(change)).hasStackTraceContaining("a change cannot be stored");
        });
    }

    private static <T> Runnable later(T kept, Consumer<T> change) {
        return () -> change.accept(kept);
    }

    // New versions

    @TestFactory
    Stream<DynamicTest> anOutdatedEntityThatWasOnlyKeptFailsAsWithoutTheFence() {
        Map<String, Consumer<Refund>> afterTheFence = Map.ofEntries(
                Map.entry("a change", kept -> kept.amount++),
                Map.entry("a change to a collection", kept -> kept.notes.add("mine")),
                Map.entry("a removal", kept -> entities.remove(kept)),
                Map.entry("delete", kept -> refunds.delete(kept)),
                Map.entry("a pessimistic lock", kept -> entities.lock(kept, LockModeType.PESSIMISTIC_WRITE)),
                Map.entry("save", kept -> refunds.save(kept).amount++),
                Map.entry("an optimistic lock", kept -> entities.lock(kept, LockModeType.OPTIMISTIC_FORCE_INCREMENT)),
                Map.entry("a change before a lookup", kept -> {
                    kept.amount++;
                    refund();
                }),
                Map.entry("a query for another", changeAfter(() -> refunds.findByCode("second"))),
                Map.entry("a query for a column", changeAfter(() -> entities.createQuery("SELECT r.amount FROM Refund r").getResultList())),
                Map.entry("an eager association of a find", changeAfter(() -> entities.find(Line.class, 1L))),
                Map.entry("an eager association of a query", changeAfter(() -> entities.createQuery("FROM Line").getResultList())),
                Map.entry("an eager association of findMultiple", changeAfter(() -> session().byMultipleIds(Line.class).multiLoad(1L, 2L))),
                Map.entry("a collection", changeAfter(() -> entities.find(Cart.class, 1L).refunds.size())));
        return eachInRequest(afterTheFence, work -> {
            Refund kept = refund();
            rival(NEW_VERSION);
            assertThatThrownBy(() -> fenced(() -> work.accept(kept)))
                    .isInstanceOfAny(OptimisticLockingFailureException.class, OptimisticLockException.class);
            assertThat(number("SELECT amount FROM refund WHERE id = 1")).isEqualTo(20);
        });
    }

    private static Consumer<Refund> changeAfter(Runnable read) {
        return kept -> {
            read.run();
            kept.amount++;
        };
    }

    private Map<String, Supplier<Object>> lookups() {
        String query = "SELECT r FROM Refund r WHERE r.id = 1";
        return Map.ofEntries(
                Map.entry("find", this::refund),
                Map.entry("find with a lock", () -> entities.find(Refund.class, 1L, LockModeType.PESSIMISTIC_WRITE)),
                Map.entry("getReference", () -> entities.getReference(Refund.class, 1L)),
                Map.entry("findById", () -> refunds.findById(1L).orElseThrow()),
                Map.entry("findAllById", () -> refunds.findAllById(List.of(1L)).get(0)),
                Map.entry("findMultiple", () -> session().byMultipleIds(Refund.class).multiLoad(1L, 2L).get(0)),
                Map.entry("a natural ID", () -> session().bySimpleNaturalId(Refund.class).load("first")),
                Map.entry("a derived query", () -> refunds.findByCode("first").orElseThrow()),
                Map.entry("a query with a lock", () -> refunds.findLockedByCode("first").orElseThrow()),
                Map.entry("a query", () -> entities.createQuery(query).getSingleResult()),
                Map.entry("a stream", () -> entities.createQuery(query, Refund.class).getResultStream().toList().get(0)),
                Map.entry("a tuple", () -> entities.createQuery("SELECT r.id, r FROM Refund r WHERE r.id = 1", Object[].class)
                        .getSingleResult()[1]),
                Map.entry("a native query", () -> entities.createNativeQuery("SELECT * FROM refund WHERE id = 1", Refund.class)
                        .getSingleResult()),
                Map.entry("a query with a collection", () -> entities.createQuery("FROM Refund r JOIN FETCH r.notes").getSingleResult()),
                Map.entry("JOIN FETCH", () -> entities.createQuery("FROM Line l JOIN FETCH l.refund", Line.class)
                        .getSingleResult().refund));
    }

    @TestFactory
    Stream<DynamicTest> aLookupUpdatesAnOutdatedEntityInPlace() {
        return eachInRequest(lookups(), lookup -> {
            Refund kept = refund();
            List<String> notes = kept.notes;
            Hibernate.initialize(notes);
            rival(NEW_VERSION, "INSERT INTO refund_note VALUES (1, 'rival')");
            fenced(() -> {
                assertThat(kept.amount).isEqualTo(10);
                assertThat(lookup.get()).isSameAs(kept);
                kept.amount++;
                notes.remove("old");
            });
            assertThat(texts("SELECT concat(version, ' ', amount) FROM refund WHERE id = 1")).containsExactly("2 21");
            assertThat(texts("SELECT note FROM refund_note")).containsExactly("rival");
        });
    }

    @TestFactory
    Stream<DynamicTest> aLookupUpdatesAnOutdatedEntityBehindAProxy() {
        return eachInRequest(lookups(), lookup -> {
            Refund proxy = entities.getReference(Refund.class, 1L);
            assertThat(proxy.amount()).isEqualTo(10);
            rival(NEW_VERSION);
            fenced(() -> assertThat(((Refund) lookup.get()).amount()).isEqualTo(20));
            assertThat(proxy.amount()).isEqualTo(20);
        });
    }

    @Test
    void aCollectionThatTheVersionDoesNotProtectIsUpdatedByItself() {
        inRequest(() -> {
            Refund kept = refund();
            Stream.of(kept.lines, kept.notes).forEach(Hibernate::initialize);
            rival(NEW_VERSION, "UPDATE line SET refund_id = 1", "DELETE FROM refund_note");
            fenced(() -> {
                assertThat(kept.lines).hasSize(2);
                assertThat(kept.notes).containsExactly("old");
                assertThat(kept.version).isZero();
            });
            kept.lines.remove(0);
            rival("INSERT INTO line VALUES (3, 30, NULL, 1)");
            assertThatThrownBy(() -> fenced(WithDatabase::nothing)).hasMessageContaining("not flushed");
        });
    }

    @Test
    void aBatchOfAssociationsIsNoLookup() {
        jdbc.update("UPDATE line SET refund_id = 2 WHERE id = 2");
        inRequest(() -> {
            session().setFetchBatchSize(10);
            Refund kept = refund();
            rival(NEW_VERSION);
            fenced(() -> assertThat(entities.createQuery("FROM Line").getResultList()).hasSize(2));
            assertThat(kept.amount).isEqualTo(10);
        });
    }

    @Test
    void onlyTheFirstLookupAfterAFenceUpdates() {
        inRequest(() -> {
            refund();
            rival(NEW_VERSION);
            fenced(() -> {
                assertThat(refund().amount).isEqualTo(20);
                rival(NEW_VERSION);
                assertThat(refund().amount).isEqualTo(20);
            });
            fenced(() -> assertThat(refund().amount).isEqualTo(30));
        });
    }

    /** Reads the refund, whose version a rival then changes. */
    private Refund outdatedRefund() {
        Refund kept = refund();
        rival(NEW_VERSION);
        return kept;
    }

    @TestFactory
    Stream<DynamicTest> noLookupUpdatesOnceTheLockedMethodHasReturned() {
        return eachInRequest(lookups(), lookup -> {
            Refund kept = outdatedRefund();
            assertThatThrownBy(() -> in.transaction(() -> {
                fenced(WithDatabase::nothing);
                lookup.get();
                kept.amount++;
            })).isInstanceOfAny(OptimisticLockingFailureException.class, OptimisticLockException.class);
            assertThat(number("SELECT amount FROM refund WHERE id = 1")).isEqualTo(20);
        });
    }

    /** Each locks, calls the fence, runs the work and unlocks, in the transaction of its caller. */
    private Map<String, Consumer<Runnable>> waysToLock() {
        return Map.of(
                "the annotation", this::fenced,
                "the annotation's grant", work -> in.lock(KEY, () -> fenceAndRun(CurrentLock.held(), work)),
                "the registry", work -> lockFenceAndRun(registry.obtain(KEY), work),
                "the client's Lock", work -> lockFenceAndRun(SERVER.client().lock(KEY).asLock(), work),
                "a grant", work -> {
                    try (Held held = SERVER.client().lock(KEY).acquire()) {
                        fenceAndRun(held, work);
                    } catch (InterruptedException e) {
                        throw new AssertionError(e);
                    }
                },
                "a job", work -> job("report", () -> {
                    fence.fence();
                    work.run();
                }),
                "a lock that is lost after the fence", work -> lockFenceAndRun(registry.obtain(KEY), () -> {
                    takeAway(((TransactionalLock) registry.obtain(KEY)).held());
                    work.run();
                }),
                "a method inside another with the same lock", work -> in.lock(KEY, () -> fenced(work)));
    }

    private void fenceAndRun(Held held, Runnable work) {
        fence.fence(held);
        work.run();
    }

    private void lockFenceAndRun(Lock lock, Runnable work) {
        lock.lock();
        try {
            fence.fence(lock);
            work.run();
        } finally {
            lock.unlock();
        }
    }

    @TestFactory
    Stream<DynamicTest> aLookupUpdatesBeforeTheUnlock() {
        return eachInRequest(waysToLock(), locked -> {
            outdatedRefund();
            in.transaction(() -> locked.accept(() -> assertThat(refund().amount).isEqualTo(20)));
        });
    }

    @TestFactory
    Stream<DynamicTest> aLookupDoesNotUpdateAfterTheUnlock() {
        return eachInRequest(waysToLock(), locked -> {
            outdatedRefund();
            in.transaction(() -> {
                locked.accept(WithDatabase::nothing);
                assertThat(refund().amount).as("in the same transaction").isEqualTo(10);
            });
            in.transaction(() -> assertThat(refund().amount).as("in the next transaction").isEqualTo(10));
        });
    }

    @Test
    void eachCallOfTheFenceLetsItsOwnMethodLookUp() {
        inRequest(() -> {
            outdatedRefund();
            in.transaction(() -> {
                fenced(WithDatabase::nothing);
                fenced(() -> assertThat(refund().amount).as("in a second method with the same lock").isEqualTo(20));
            });
            outdatedRefund();
            fenced(() -> {
                in.lock("inner", fence::fence);
                assertThat(refund().amount).as("after an inner method has returned").isEqualTo(30);
            });
        });
    }

    /** The outer fence has found nothing wrong with the refund, so it gives no reason to refresh it. */
    @Test
    void anOuterMethodDoesNotLookUpWhatOnlyAnInnerFenceFoundOutdated() {
        in.readCommittedTransaction(() -> fenced(() -> {
            outdatedRefund();
            in.lock("inner", fence::fence);
            assertThat(refund().amount).isEqualTo(10);
        }));
    }

    @Test
    void afterTheLockedMethodALookupNoticesADeletedRowOnlyWithoutAVersion() {
        inRequest(() -> {
            Refund versioned = refund();
            entities.find(Rate.class, 1L);
            rival("DELETE FROM refund", "DELETE FROM rate");
            fenced(WithDatabase::nothing);
            assertThat(refund()).isSameAs(versioned);
            assertThat(entities.find(Rate.class, 1L)).isNull();
        });
    }

    @Test
    void aCompositeIdAndColumnsAsAVersionFollowTheSameRules() {
        for (boolean lookUp : List.of(true, false)) {
            inRequest(() -> {
                Delivery delivery = entities.find(Delivery.class, new Shelf(1, "a"));
                Voucher voucher = entities.find(Voucher.class, 1L);
                rival("UPDATE delivery SET version = version + 1, amount = amount + 10", "UPDATE voucher SET amount = amount + 10");
                if (lookUp) {
                    fenced(() -> {
                        entities.find(Delivery.class, new Shelf(1, "a")).amount++;
                        entities.find(Voucher.class, 1L).amount++;
                    });
                } else {
                    fenced(() -> assertThat(List.of(delivery.amount, voucher.amount)).containsOnly(21L));
                    assertThatThrownBy(() -> fenced(() -> voucher.amount++)).isInstanceOf(OptimisticLockingFailureException.class);
                }
            });
        }
        assertThat(texts("SELECT amount FROM delivery UNION ALL SELECT amount FROM voucher")).containsExactly("31", "31");
    }

    /** On MariaDB, the transaction's snapshot hides the new version from the fence, and from the optimistic lock too. */
    @Test
    @EnabledIf("starter.Database#isPostgreSQL")
    void aLookupDoesNotUndoAnOptimisticLock() {
        assertThatThrownBy(() -> in.transaction(() -> {
            entities.find(Refund.class, 1L, LockModeType.OPTIMISTIC);
            rival(NEW_VERSION);
            fenced(this::refund);
        })).isInstanceOf(OptimisticLockingFailureException.class);
    }

    @Test
    void aLookupDoesNotUndoAnOptimisticLockFromAfterTheFence() {
        inRequest(() -> {
            Refund kept = refund();
            rival(NEW_VERSION);
            assertThatThrownBy(() -> fenced(() -> {
                entities.lock(kept, LockModeType.OPTIMISTIC);
                refund();
            })).isInstanceOf(OptimisticLockingFailureException.class);
        });
    }

    @Test
    void aNamedEntityIsUpdatedEvenAfterAnEarlierFence() {
        inRequest(() -> {
            Refund named = entities.getReference(Refund.class, 1L);
            Refund other = entities.find(Refund.class, 2L);
            Hibernate.initialize(named);
            rival("UPDATE refund SET version = 1, amount = 20");
            fenced(() -> {
                fence.fenceAndRefresh(named);
                assertThat(List.of(named.amount(), other.amount)).containsExactly(20L, 10L);
            });
        });
    }

    @Test
    void aNamedEntityThatCannotBeUpdatedIsAnError() {
        Consumer<Object> name = entity -> in.lockedTransaction(() -> fence.fenceAndRefresh(entity));
        for (Object unmanaged : Arrays.asList(refund(), entities.getReference(Refund.class, 1L), new Refund(), "text", null)) {
            assertThatThrownBy(() -> name.accept(unmanaged)).isInstanceOf(IllegalArgumentException.class).hasMessageContaining("managed");
        }
        inRequest(() -> {
            Refund dirty = refund();
            dirty.amount++;
            rival(NEW_VERSION);
            assertThatThrownBy(() -> name.accept(dirty)).isInstanceOf(OptimisticLockException.class);
        });
        inRequest(() -> {
            Refund deleted = refund();
            rival("DELETE FROM refund");
            assertThatThrownBy(() -> name.accept(deleted)).isInstanceOf(EntityNotFoundException.class);
        });
    }

    // Inserted entities

    private Cart newCart() {
        Cart cart = new Cart();
        cart.id = 2;
        cart.lines = new ArrayList<>();
        cart.refunds = new HashSet<>();
        cart.items = new ArrayList<>();
        return cart;
    }

    /** The program sets only one side of each association, so the rows say something else than the entities. */
    @TestFactory
    Stream<DynamicTest> theAssociationsOfAnEntityThatThisTransactionHasInsertedAreLeftAlone() {
        Map<String, UnaryOperator<Cart>> insertions = Map.of(
                "persist", cart -> {
                    entities.persist(cart);
                    return cart;
                },
                "merge", entities::merge,
                "an insertion and an update", cart -> {
                    entities.persist(cart);
                    entities.flush();
                    cart.total++;
                    return cart;
                });
        return eachInRequest(insertions, insert -> in.transaction(() -> {
            Cart cart = insert.apply(newCart());
            Line knownOnlyToTheCart = newLine(3, null);
            cart.lines.add(knownOnlyToTheCart);
            Line knowingTheCart = newLine(4, cart);
            entities.persist(knowingTheCart);
            Parcel parcel = new Parcel();
            parcel.id = 3;
            parcel.line = knowingTheCart;
            entities.persist(parcel);
            entities.flush();
            jdbc.update("INSERT INTO cart_refund VALUES (2, 1)");
            jdbc.update("UPDATE line SET refund_id = 1 WHERE id = 4");
            fenced(() -> {
                assertThat(cart.lines).as("one to many").containsExactly(knownOnlyToTheCart);
                assertThat(cart.refunds).as("many to many").isEmpty();
                assertThat(knowingTheCart.parcel).as("one to one").isNull();
                assertThat(knowingTheCart.refund).as("many to one").isNull();
            });
        }));
    }

    @Test
    void theValuesOfAnInsertedEntityAreStillUpdated() {
        in.transaction(() -> {
            Cart cart = newCart();
            entities.persist(cart);
            entities.flush();
            jdbc.batchUpdate(NEW_TOTAL, "INSERT INTO cart_item VALUES (2, 'trigger')");
            fenced(() -> {
                assertThat(cart.total).isEqualTo(20);
                assertThat(cart.items).containsExactly("trigger");
            });
        });
    }

    @Test
    void theAssociationsOfOtherWrittenEntitiesAreUpdated() {
        inRequest(() -> {
            Cart updatedNow = wholeCart();
            Cart insertedEarlier = newCart();
            in.transaction(() -> entities.persist(insertedEarlier));
            rival("INSERT INTO line VALUES (3, 30, 1, NULL), (4, 40, 2, NULL)");
            in.transaction(() -> {
                updatedNow.total++;
                entities.flush();
                fenced(() -> {
                    assertThat(updatedNow.lines).extracting(line -> line.id).containsExactly(1L, 2L, 3L);
                    assertThat(insertedEarlier.lines).extracting(line -> line.id).containsExactly(4L);
                });
            });
        });
    }

    // Deleted rows

    @Test
    void aDeletedEntityDoesNoHarmAndCanBeCreatedAgain() {
        inRequest(() -> {
            Cart deleted = wholeCart();
            Line line = deleted.lines.get(1);
            rival("DELETE FROM cart");
            fenced(() -> {
                line.cart = null;
                line.amount++;
                entities.find(Line.class, 1L).cart = null;
                assertThat(entities.find(Cart.class, 1L)).isNull();
                assertThat(entities.contains(deleted)).isFalse();
                Cart created = new Cart();
                created.id = 1;
                created.total = 30;
                entities.persist(created);
            });
        });
        assertThat(number("SELECT total FROM cart")).isEqualTo(30);
        assertThat(number("SELECT amount FROM line WHERE id = 2")).as("detaching does not cascade").isEqualTo(21);
    }

    @Test
    void deletedEntitiesThatReferToEachOtherDoNoHarmAfterALookup() {
        Stream.of(Cart.class, Line.class).forEach(lookedUp -> {
            resetShop();
            inRequest(() -> {
                wholeCart();
                rival("DELETE FROM cart", "DELETE FROM line", "DELETE FROM parcel");
                fenced(() -> {
                    assertThat(entities.find(lookedUp, 1L)).isNull();
                    refund().amount++;
                });
            });
            assertThat(number("SELECT amount FROM refund WHERE id = 1")).isEqualTo(11);
            assertThat(texts("SELECT id FROM cart UNION ALL SELECT id FROM line")).isEmpty();
        });
    }

    @Test
    void aDeletedEntityDoesNotComeBackThroughAnOutdatedOne() {
        inRequest(() -> {
            Invoice outdated = entities.find(Invoice.class, 1L);
            Hibernate.initialize(outdated.payments);
            rival("UPDATE invoice SET version = 1, deposit_id = NULL", "DELETE FROM invoice_payment", "DELETE FROM card",
                    "DELETE FROM payment");
            fenced(() -> assertThat(entities.find(Payment.class, 1L)).isNull());
            assertThatThrownBy(() -> in.transaction(() -> outdated.amount++)).isInstanceOf(OptimisticLockingFailureException.class);
        });
        assertThat(texts("SELECT id FROM payment")).isEmpty();
    }

    @Test
    void aLookupOfADeletedEntityLeavesAnUnrelatedOneManaged() {
        inRequest(() -> {
            Stock deleted = entities.find(Stock.class, new Shelf(1, "a"));
            entities.find(Rate.class, 1L);
            rival("DELETE FROM stock", "DELETE FROM rate");
            fenced(() -> {
                assertThat(entities.find(Rate.class, 1L)).isNull();
                entities.merge(deleted); // this would insert a detached entity
            });
        });
        assertThat(texts("SELECT amount FROM stock")).isEmpty();
    }

    @Test
    void aLookupOfADeletedEntityDropsNoElementThatWasAddedToIt() {
        inRequest(() -> {
            Cart deleted = wholeCart();
            rival("DELETE FROM cart");
            assertThatThrownBy(() -> fenced(() -> {
                deleted.lines.add(newLine(3, deleted));
                entities.find(Cart.class, 1L);
            })).isInstanceOf(OptimisticLockingFailureException.class);
        });
    }

    @Test
    void aChangeToADeletedEntityFailsTheCommit() {
        for (boolean lookUp : List.of(true, false)) {
            resetShop();
            inRequest(() -> {
                Stock deleted = entities.find(Stock.class, new Shelf(1, "a"));
                rival("DELETE FROM stock");
                assertThatThrownBy(() -> fenced(() -> {
                    if (lookUp) {
                        assertThat(entities.find(Stock.class, deleted.shelf)).isNull();
                    }
                    deleted.amount++;
                })).isInstanceOf(OptimisticLockingFailureException.class);
            });
        }
    }

    @TestFactory
    Stream<DynamicTest> aChangeToAnEntityWhoseRowIsOnlyHiddenFails() {
        Map<String, Consumer<Member>> changes = Map.of(
                "before the fence", member -> {
                    member.amount++;
                    fenced(WithDatabase::nothing);
                },
                "after the fence", member -> fenced(() -> member.amount++),
                "to a collection", member -> fenced(() -> member.badges.add("mine")),
                "that a query would flush", member -> fenced(() -> {
                    member.amount++;
                    entities.createQuery("FROM Member").getResultList();
                }));
        return eachInRequest(changes, change -> {
            Member member = entities.find(Member.class, "alice");
            rival("UPDATE member SET amount = 0");
            assertThatThrownBy(() -> change.accept(member)).hasStackTraceContaining("has been deleted");
            assertThat(texts("SELECT amount FROM member UNION ALL SELECT 1 FROM member_badge")).containsExactly("0");
        });
    }

    @Test
    void anEntityWhoseRowIsBackCanBeChangedAgain() {
        inRequest(() -> {
            Member member = entities.find(Member.class, "alice");
            rival("UPDATE member SET amount = 0");
            fenced(() -> assertThat(member.badges).isEmpty());
            rival("UPDATE member SET amount = 20");
            fenced(() -> member.amount++);
        });
        assertThat(number("SELECT amount FROM member")).isEqualTo(21);
    }

    // Cost

    private void insert(String table, int count, Function<Integer, String> row) {
        jdbc.update(IntStream.range(10, 10 + count).mapToObj(id -> "(" + row.apply(id) + ")")
                .collect(Collectors.joining(",", "INSERT INTO " + table + " VALUES ", "")));
    }

    private long statementsOfFence() {
        Statistics statistics = statistics();
        fenced(WithDatabase::nothing);
        return statistics.getPrepareStatementCount();
    }

    @Test
    void theNumberOfQueriesDoesNotDependOnTheNumberOfEntities() {
        Supplier<Long> loadAllAndFence = () -> {
            entities.createQuery("FROM Line").getResultList();
            refunds.findAll().forEach(refund -> Hibernate.initialize(refund.notes));
            return statementsOfFence();
        };
        inRequest(() -> {
            long forFew = loadAllAndFence.get();
            insert("refund", 30, id -> id + ", 0, '" + id + "', 10");
            insert("line", 30, id -> id + ", 10, NULL, " + id);
            insert("parcel", 30, id -> id + ", " + id + ", 'old', 10");
            assertThat(loadAllAndFence.get()).isEqualTo(forFew);
        });
    }

    @Test
    void moreEntitiesThanOneQueryTakesAreUpdated() {
        insert("stock", 2500, id -> id + ", 'a', 10");
        inRequest(() -> {
            List<Stock> all = entities.createQuery("FROM Stock", Stock.class).getResultList();
            rival("UPDATE stock SET amount = 20");
            assertThat(statementsOfFence()).isEqualTo(3);
            assertThat(all).allMatch(stock -> stock.amount == 20);
        });
    }
}
