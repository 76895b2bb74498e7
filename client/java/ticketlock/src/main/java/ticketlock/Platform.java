package ticketlock;

import java.net.InetAddress;
import java.nio.channels.spi.SelectorProvider;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/**
 * What a client takes from the JVM. Tests replace it.
 *
 * @param random draws the pauses; the loop's mutex guards it
 */
record Platform(Clock clock, Resolver resolver, Threads threads, SelectorProvider network, RandomGenerator random) {
    Platform(Clock clock) {
        this(clock, InetAddress::getAllByName, new Threads());
    }

    Platform(Clock clock, Resolver resolver, Threads threads) {
        this(clock, resolver, threads, SelectorProvider.provider(), new SplittableRandom());
    }
}
