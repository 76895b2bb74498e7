package ticketlock;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;

/**
 * Turns the client's addresses into endpoints. Lookups run in the background, and once one has worked, no dial waits long for another. So a
 * slow or failed name server costs no lock. The loop's mutex guards it.
 */
final class Directory {
    private final Resolver resolver;
    private final Loop loop;
    private final Log log;
    private final List<Entry> entries;
    /** The latest leader that a server has named and that is not among the addresses, or null. It is never dialled. */
    private Entry stranger;
    private List<Endpoint> endpoints = List.of();
    private Exception failure;

    private final class Entry {
        final Address address;
        /** From the last lookup that worked. */
        List<Endpoint> found = List.of();
        /** Whether its host is an IP address, so that one lookup was enough. */
        boolean literal;
        boolean lookingUp;
        long beganAt;
        long endedAt = -Limits.FOREVER;
        /** What the lookup's thread has left to be collected: an array of IP addresses, an error, or null. */
        volatile Object result;

        Entry(Address address) {
            this.address = address;
        }

        /** Looks the name up if the last lookup is a pause ago, and returns when that is next the case. */
        long refresh(long pause, long now) {
            if (literal || lookingUp) {
                return Long.MAX_VALUE;
            }
            if (now >= endedAt + pause) {
                try {
                    loop.threads.start("lookup", this::lookUp);
                    lookingUp = true;
                    beganAt = now;
                    return Long.MAX_VALUE;
                } catch (OutOfMemoryError e) { // the process is at its limit on threads
                    endedAt = now;
                    failed(e);
                }
            }
            return endedAt + pause;
        }

        private void lookUp() {
            try {
                result = resolver.lookUp(address.host());
            } catch (UnknownHostException | RuntimeException | Error e) {
                result = e;
            }
            loop.poke();
        }

        void collect(long now) {
            Object collected = result;
            if (collected == null) {
                return;
            }
            if (collected instanceof InetAddress[] ips) {
                found = Arrays.stream(ips).distinct().map(ip -> new Endpoint(address, new InetSocketAddress(ip, address.port()))).toList();
                literal = address.host().equals(ips[0].getHostAddress());
                endpoints = entries.stream().flatMap(entry -> entry.found.stream()).toList();
            } else {
                failed((Throwable) collected);
            }
            result = null;
            lookingUp = false;
            endedAt = now;
        }

        private void failed(Throwable cause) {
            if (this != stranger) { // clients need not be able to look up the members' own names
                failure = new UnknownHostException("the name lookup failed: " + cause.getMessage());
                log.trouble("cannot find the lock server " + address.text(), failure);
            }
        }

        long patienceEndsAt() {
            return lookingUp ? beganAt + Timers.LOOKUP_PATIENCE : 0;
        }

        boolean hasSeveralServers() {
            return found.stream().anyMatch(one -> found.stream().anyMatch(one::isAnotherServer));
        }
    }

    Directory(List<Address> addresses, Resolver resolver, Loop loop, Log log) {
        this.resolver = resolver;
        this.loop = loop;
        this.log = log;
        entries = addresses.stream().map(Entry::new).toList();
    }

    /** Returns all endpoints, in the order of the addresses. The client talks to no others. */
    List<Endpoint> endpoints() {
        return endpoints;
    }

    /** Reports whether a name is being looked up that has no endpoints yet. */
    boolean awaitsFirstLookup() {
        return entries.stream().anyMatch(entry -> entry.lookingUp && entry.found.isEmpty());
    }

    /** Returns why there are no endpoints. */
    Exception whyEmpty() {
        return failure != null ? failure : new UnknownHostException("the name lookup has not ended");
    }

    /** Takes the results of the lookups that have ended. */
    void collect(long now) {
        entries.forEach(entry -> entry.collect(now));
        if (stranger != null) {
            stranger.collect(now);
        }
    }

    /** Looks up each name whose last lookup is a pause ago, and returns when that is next the case. */
    long refreshEvery(long pause, long now) {
        long next = Long.MAX_VALUE;
        for (Entry entry : entries) {
            next = Math.min(next, entry.refresh(pause, now));
        }
        return next;
    }

    /**
     * Returns from when the endpoints may be dialled. An IP address may have left its name, and be somebody else's by now. All names are
     * looked up, so that a redirect does not have to wait for a second slow lookup.
     */
    long prepareDial(long now) {
        refreshEvery(Timers.LOOKUP_LIFE, now);
        return entries.stream().mapToLong(Entry::patienceEndsAt).max().orElseThrow();
    }

    /** Looks up a leader that a server has named, unless it is among the addresses. It may stand for one of the endpoints. */
    void lookUpLeader(String text, long now) {
        if (entryOf(text) == null) {
            try {
                stranger = new Entry(Address.parse(text));
            } catch (IllegalArgumentException e) {
                return; // it stands for no endpoint
            }
        }
        if (entryOf(text) == stranger) {
            stranger.refresh(Timers.LOOKUP_LIFE, now);
        }
    }

    /** Returns until when the lookup of a leader is worth waiting for. */
    long patienceEndsAt(String leader) {
        return stranger != null && entryOf(leader) == stranger ? stranger.patienceEndsAt() : 0;
    }

    /** Returns the endpoints of a leader that a server has named. A name for several servers does not say which leads, so it has none. */
    List<Endpoint> endpointsOf(String leader) {
        Entry entry = entryOf(leader);
        if (entry == null || entry.hasSeveralServers()) {
            return List.of();
        }
        List<InetSocketAddress> found = entry.found.stream().map(Endpoint::socketAddress).toList();
        return endpoints.stream().filter(endpoint -> found.contains(endpoint.socketAddress())).toList();
    }

    /** Reports whether the application has given this very address. */
    boolean isGiven(String address) {
        return entries.stream().anyMatch(entry -> entry.address.text().equals(address));
    }

    /** Reports whether the endpoint's name also stands for another server. */
    boolean sharesName(Endpoint endpoint) {
        return entryOf(endpoint.address().text()).hasSeveralServers();
    }

    private Entry entryOf(String text) {
        for (Entry entry : entries) {
            if (entry.address.text().equals(text)) {
                return entry;
            }
        }
        return stranger != null && stranger.address.text().equals(text) ? stranger : null;
    }
}
