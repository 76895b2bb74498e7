package jpa;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import jpa.Key.Cell;
import org.springframework.jdbc.core.JdbcTemplate;
import wallets.Part;

/** What plain SQL finds in the database: sorted amounts under names such as "items of 1", and the versions. */
record Rows(Map<String, List<Long>> contents) {
    private static final List<String> WALLET_TABLES = List.of("account", "refund");
    private static final List<Part> COLLECTIONS = List.of(Part.ITEMS, Part.TAGS, Part.HISTORY, Part.NOTES);
    private static final String VERSION = "version";
    private static final String QUERY = Stream.concat(
            Stream.of("SELECT 'card', id, credit FROM card", "SELECT 'version', id, version FROM refund",
                    "SELECT 'lines', coalesce(account_id, refund_id), amount FROM line"),
            WALLET_TABLES.stream().flatMap(Rows::queries)).collect(Collectors.joining(" UNION ALL "));

    private static Stream<String> queries(String table) {
        return Stream.concat(
                Stream.of("'balance', id, balance", "'address', id, postcode", "'settings', id, settings")
                        .map(columns -> "SELECT " + columns + " FROM " + table),
                COLLECTIONS.stream().map(part -> "SELECT '%2$s', %1$s_id, %2$s FROM %1$s_%2$s".formatted(table, part)));
    }

    static Rows read(JdbcTemplate jdbc) {
        Map<String, List<Long>> contents = new TreeMap<>();
        jdbc.query(QUERY, row -> {
            long value = row.getLong(3);
            List<Long> values = contents.computeIfAbsent(row.getString(1) + " of " + row.getLong(2), name -> new ArrayList<>());
            values.addAll(row.getString(1).equals(VERSION) ? List.of(value) : amounts(value));
            values.sort(null);
        });
        return new Rows(contents);
    }

    /** An empty collection has no rows, but an empty column still has its wallet's. */
    static Rows of(Map<Cell, Long> sums) {
        Map<String, List<Long>> contents = new TreeMap<>();
        sums.forEach((cell, sum) -> {
            if (sum != 0 || !COLLECTIONS.contains(cell.part()) && cell.part() != Part.LINES) {
                contents.put(cell.part() + " of " + cell.key().id(), amounts(sum));
            }
        });
        return new Rows(contents);
    }

    static List<Long> amounts(long sum) {
        return LongStream.range(0, Long.SIZE).map(bit -> sum & 1L << bit).filter(amount -> amount != 0).boxed().toList();
    }

    Rows withoutVersions() {
        Map<String, List<Long>> rest = new TreeMap<>(contents);
        rest.keySet().removeIf(name -> name.startsWith(VERSION));
        return new Rows(rest);
    }

    List<String> differencesFrom(Rows expected) {
        var names = new TreeSet<>(contents.keySet());
        names.addAll(expected.contents.keySet());
        return names.stream().filter(name -> !Objects.equals(contents.get(name), expected.contents.get(name)))
                .map(name -> name + " is " + describe(name) + " instead of " + expected.describe(name)).toList();
    }

    private String describe(String name) {
        return Objects.toString(contents.get(name), "absent");
    }

    static void deleteAll(JdbcTemplate jdbc) {
        Stream<String> collections = WALLET_TABLES.stream().flatMap(table -> COLLECTIONS.stream().map(part -> table + "_" + part));
        jdbc.batchUpdate(Stream.concat(collections, Stream.of("line", "customer", "account", "refund", "card"))
                .map(table -> "DELETE FROM " + table).toArray(String[]::new));
    }

    /** Returns the SQL that deletes an account or a refund with all its parts. */
    static List<String> deletionOf(Key key) {
        String ofWallet = " WHERE " + key.table() + "_id = " + key.id();
        return Stream.concat(
                COLLECTIONS.stream().map(part -> "DELETE FROM " + key.table() + "_" + part + ofWallet),
                Stream.of("DELETE FROM line" + ofWallet, "DELETE FROM " + key.table() + " WHERE id = " + key.id(),
                        "DELETE FROM card WHERE id = " + key.id())).toList();
    }
}
