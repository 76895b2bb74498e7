package wallets;

import java.util.Collection;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/** What a part of a wallet holds. Each amount is a different power of two, so the sum says which of them are there. */
public interface Amounts {
    long sum();

    void add(long amount);

    /** Removes those of the sum's amounts that are there. */
    void remove(long sum);

    static Amounts inField(LongSupplier get, LongConsumer set) {
        return new Amounts() {
            @Override
            public long sum() {
                return get.getAsLong();
            }

            @Override
            public void add(long amount) {
                set.accept(sum() + amount);
            }

            @Override
            public void remove(long sum) {
                set.accept(sum() & ~sum);
            }
        };
    }

    static Amounts inCollection(Collection<Long> amounts) {
        return inCollection(amounts, amounts::add, amount -> amount);
    }

    static Amounts inMap(Map<String, Long> amounts) {
        return new Amounts() {
            @Override
            public long sum() {
                return inCollection(amounts.values()).sum();
            }

            @Override
            public void add(long amount) {
                amounts.put("note " + amount, amount);
            }

            @Override
            public void remove(long sum) {
                inCollection(amounts.values()).remove(sum);
            }
        };
    }

    static <E> Amounts inCollection(Collection<E> elements, LongConsumer add, ToLongFunction<E> amountOf) {
        return new Amounts() {
            @Override
            public long sum() {
                return elements.stream().mapToLong(amountOf).sum();
            }

            @Override
            public void add(long amount) {
                add.accept(amount);
            }

            @Override
            public void remove(long sum) {
                if ((sum() & ~sum) == 0) {
                    elements.clear(); // Hibernate treats this differently from removing each element
                } else {
                    elements.removeIf(element -> (amountOf.applyAsLong(element) & sum) != 0);
                }
            }
        };
    }
}
