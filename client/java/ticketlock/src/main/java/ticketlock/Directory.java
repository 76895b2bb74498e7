package ticketlock;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * Turns the client's addresses into endpoints. Lookups run in the background and no request waits for one once any has worked, so a
 * slow or failed name server costs no lock. The loop's mutex guards it.
 */
final class Directory {
    /** The shortest time between two lookups of one name. */
    static final long LOOKUP_PAUSE = 250 * Limits.MILLISECOND;

    private static final class Entry {
        final Address address;
        /** From the last lookup that worked. */
        List<Endpoint> endpoints = List.of();
        /** Whether its host is an IP address, so that one lookup was enough. */
        boolean literal;
        boolean lookingUp;
        long lookupBeganAt;
        long lookupEndedAt = -Limits.FOREVER;

        Entry(Address address) {
            this.address = address;
        }
    }

    private final Resolver resolver;
    private final Loop loop;
    private final Log log;
    private final List<Entry> entries;
    /** Is told of the end of each lookup, with its error or null. */
    private final Consumer<Exception> onLookup;
    private List<Endpoint> endpoints = new ArrayList<>();

    Directory(List<Address> addresses, Resolver resolver, Loop loop, Log log, Consumer<Exception> onLookup) {
        this.resolver = resolver;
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
        refreshEvery(LOOKUP_PAUSE, now);
    }

    /** Looks up each name whose last lookup is a pause ago, and returns when that is next the case. */
    long refreshEvery(long pause, long now) {
        long next = Long.MAX_VALUE;
        for (Entry entry : entries) {
            if (entry.literal || entry.lookingUp) {
                continue;
            }
            if (now < entry.lookupEndedAt + pause) {
                next = Math.min(next, entry.lookupEndedAt + pause);
            } else if (startLookup(() -> lookUp(entry))) {
                entry.lookingUp = true;
                entry.lookupBeganAt = now;
            } else {
                entry.lookupEndedAt = now;
                next = Math.min(next, now + pause);
            }
        }
        return next;
    }

    /** Returns when the running lookup of an address will have had this much time, or 0 if none is running. */
    long patienceEndsAt(Address address, long patience) {
        for (Entry entry : entries) {
            if (entry.address == address && entry.lookingUp) {
                return entry.lookupBeganAt + patience;
            }
        }
        return 0;
    }

    /**
     * Looks up an address that a server has named, and reports where it leads, under the mutex. There is no report if that fails:
     * clients need not be able to look up the members' own names.
     */
    void lookUpMember(String text, Consumer<List<InetSocketAddress>> report) {
        startLookup(() -> {
            List<InetSocketAddress> found;
            try {
                Address member = Address.parse(text);
                found = Arrays.stream(resolver.lookUp(member.host())).map(ip -> new InetSocketAddress(ip, member.port())).toList();
            } catch (IllegalArgumentException | UnknownHostException e) {
                return;
            }
            loop.runLocked(() -> report.accept(found));
        });
    }

    /** Returns false if the process is at its limit on threads. That must not end the loop, whose connections may be working. */
    private boolean startLookup(Runnable lookup) {
        try {
            loop.threads.start("lookup", lookup);
            return true;
        } catch (OutOfMemoryError e) {
            return false;
        }
    }

    private void lookUp(Entry entry) {
        try {
            InetAddress[] found = resolver.lookUp(entry.address.host());
            loop.runLocked(() -> update(entry, found));
        } catch (UnknownHostException e) {
            Exception failure = new UnknownHostException("the name lookup failed: " + e.getMessage());
            log.trouble("cannot find the lock server " + entry.address.text(), failure);
            loop.runLocked(() -> lookupEnded(entry, failure));
        }
    }

    private void update(Entry entry, InetAddress[] found) {
        entry.endpoints = Arrays.stream(found).distinct().map(ip -> endpointOf(entry, ip)).toList();
        entry.literal = entry.address.host().equals(found[0].getHostAddress());
        endpoints = new ArrayList<>();
        entries.forEach(each -> endpoints.addAll(each.endpoints));
        lookupEnded(entry, null);
    }

    private void lookupEnded(Entry entry, Exception failure) {
        entry.lookingUp = false;
        entry.lookupEndedAt = loop.clock.now();
        onLookup.accept(failure);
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
