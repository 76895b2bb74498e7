package ticketlock;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * Turns the client's addresses into endpoints. Lookups run in the background and no dial waits for one once any has worked, so a slow
 * or failed name server costs no lock. The loop's mutex guards it.
 */
final class Directory {
    /** The shortest time between two lookups of one name. */
    static final long LOOKUP_PAUSE = 250 * Limits.MILLISECOND;

    private static final class Entry {
        final Address address;
        /** From the last lookup that worked. */
        List<Endpoint> endpoints = List.of();
        long nextLookupAt;

        Entry(Address address) {
            this.address = address;
        }
    }

    private final Loop loop;
    private final Log log;
    private final List<Entry> entries;
    /** Is told of the end of each lookup, with its error or null. */
    private final Consumer<Exception> onLookup;
    private List<Endpoint> endpoints = new ArrayList<>();

    Directory(List<Address> addresses, Loop loop, Log log, Consumer<Exception> onLookup) {
        this.loop = loop;
        this.log = log;
        this.onLookup = onLookup;
        entries = addresses.stream().map(Entry::new).toList();
    }

    /** Returns all endpoints, in the order of the addresses. */
    List<Endpoint> endpoints() {
        return endpoints;
    }

    /** Returns the endpoint after the given one, which may be null or out of date. Returns null if there is none at all. */
    Endpoint after(Endpoint endpoint) {
        return endpoints.isEmpty() ? null : endpoints.get((endpoints.indexOf(endpoint) + 1) % endpoints.size());
    }

    /** Returns the first endpoint of an address that comes after the given one, or null. The client talks to no other addresses. */
    Endpoint named(String address, Endpoint previous) {
        Endpoint endpoint = previous;
        for (int i = 0; i < endpoints.size(); i++) {
            endpoint = after(endpoint);
            if (endpoint.address.text().equals(address)) {
                return endpoint;
            }
        }
        return null;
    }

    /** Looks up all addresses, so that the first redirect does not have to wait for a second slow lookup. */
    void refresh(long now) {
        for (Entry entry : entries) {
            if (now >= entry.nextLookupAt) {
                loop.threads.start("lookup", () -> lookUp(entry));
                entry.nextLookupAt = Long.MAX_VALUE;
            }
        }
    }

    private void lookUp(Entry entry) {
        try {
            InetAddress[] found = InetAddress.getAllByName(entry.address.host());
            loop.runLocked(() -> update(entry, found));
        } catch (UnknownHostException e) {
            Exception failure = new UnknownHostException("the name lookup failed: " + e.getMessage());
            log.trouble("cannot find the lock server " + entry.address.text(), failure);
            loop.runLocked(() -> {
                entry.nextLookupAt = loop.clock.now() + LOOKUP_PAUSE;
                onLookup.accept(failure);
            });
        }
    }

    private void update(Entry entry, InetAddress[] found) {
        entry.endpoints = Arrays.stream(found).distinct().map(ip -> endpointOf(entry, ip)).toList();
        boolean literal = entry.address.host().equals(found[0].getHostAddress());
        entry.nextLookupAt = literal ? Long.MAX_VALUE : loop.clock.now() + LOOKUP_PAUSE;
        endpoints = new ArrayList<>();
        entries.forEach(each -> endpoints.addAll(each.endpoints));
        onLookup.accept(null);
    }

    private static Endpoint endpointOf(Entry entry, InetAddress ip) {
        InetSocketAddress socketAddress = new InetSocketAddress(ip, entry.address.port());
        for (Endpoint known : entry.endpoints) {
            if (known.socketAddress.equals(socketAddress)) {
                return known;
            }
        }
        return new Endpoint(entry.address, socketAddress);
    }
}
