package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Three members that offer relays, of which the first leads at first. They grant every key but "held", for which an acquire waits. They
 * have no threads and act only in serve, so that a test knows when it may move the clock.
 */
final class RelayingCluster implements AutoCloseable {
    /** How a member treats a new connection. */
    enum Greeting { CHALLENGE, FULL, NONE }

    /** A request for a relay. */
    record Asked(long at, boolean wantsReserve) {
    }

    final class Member {
        final String address;
        Greeting greeting = Greeting.CHALLENGE;
        String nonceSuffix = FakeServer.TODAY;
        /** A frozen member sends nothing, but its system still accepts dials. */
        boolean isFrozen;
        boolean knowsLeader = true;
        /** Unless this is empty, the address is a load balancer that picks these members in turn. The last one stays. */
        final Deque<Member> balanced = new ArrayDeque<>();

        private final ServerSocketChannel listener = ServerSocketChannel.open();
        /** While the member is cut, these fill its listener's queue, so that the system ignores further dials. */
        private final List<SocketChannel> fillers = new ArrayList<>();

        private Member(String address, InetSocketAddress local) throws IOException {
            this.address = address;
            listener.setOption(StandardSocketOptions.SO_REUSEADDR, true).bind(local, 1).configureBlocking(false);
        }

        /** From now on, nothing that the member sends arrives. */
        void cut() throws IOException {
            for (int i = 0; i < 3; i++) {
                SocketChannel filler = SocketChannel.open();
                fillers.add(filler);
                filler.configureBlocking(false);
                filler.connect(listener.getLocalAddress());
            }
        }

        void repair() throws IOException {
            for (SocketChannel filler : fillers) {
                filler.close();
            }
            fillers.clear();
        }

        void refuseDials() throws IOException {
            listener.close();
        }

        private boolean accept() throws IOException {
            SocketChannel channel = listener.isOpen() && fillers.isEmpty() ? listener.accept() : null;
            if (channel != null) {
                Member picked = balanced.size() > 1 ? balanced.remove() : balanced.peek();
                sessions.add(new Session(channel, picked == null ? this : picked));
            }
            return channel != null;
        }
    }

    final class Session {
        final Member member;
        boolean relayed;
        boolean wasReset;
        int requests;
        /** The opcode of the first of them. */
        char firstOp;
        /** How many acquires of "held" have arrived. */
        int waiters;

        private final SocketChannel channel;
        private String input = "";
        private boolean hasDigest;
        private long sentAt;

        private Session(SocketChannel channel, Member member) throws IOException {
            this.channel = channel;
            this.member = member;
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true).configureBlocking(false);
            if (member.greeting != Greeting.NONE) {
                send(member.greeting == Greeting.FULL ? "too_many_connections\n" : "sha256 nonce" + member.nonceSuffix + "\n");
            }
        }

        boolean isOpen() {
            return channel.isOpen();
        }

        /** Each character stands for one byte. */
        void send(String text) throws IOException {
            sentAt = clock.now;
            try {
                if (member.fillers.isEmpty() && !member.isFrozen) {
                    channel.write(ByteBuffer.wrap(text.getBytes(ISO_8859_1)));
                }
            } catch (IOException e) {
                wasReset = true;
                channel.close();
            }
        }

        private boolean serve() throws IOException {
            ByteBuffer bytes = ByteBuffer.allocate(Frames.REQUEST_BYTES_MAX);
            int count;
            try {
                count = channel.read(bytes);
            } catch (IOException e) {
                wasReset = true;
                count = -1;
            }
            if (count < 0) {
                channel.close();
                return true;
            }
            input += new String(bytes.array(), 0, count, ISO_8859_1);
            for (int end = frameEnd(); end >= 0; end = frameEnd()) {
                String frame = input.substring(0, end);
                input = input.substring(end + 1);
                if (hasDigest && !frame.isEmpty()) {
                    firstOp = requests++ == 0 ? frame.charAt(0) : firstOp;
                    send(stalls ? "" : answer(frame));
                }
                hasDigest = true;
            }
            if (hasDigest && sendsKeepAlives && clock.now >= sentAt + 10 * Limits.SECOND) {
                send("\n");
            }
            return count > 0;
        }

        private int frameEnd() {
            return input.indexOf('\n', hasDigest && !input.isEmpty() ? textStart(input) : 0);
        }

        private String answer(String frame) {
            char op = frame.charAt(0);
            String key = frame.substring(textStart(frame)).split(" ")[0];
            if (op == 'Y') {
                asked.add(new Asked(clock.now, frame.charAt(1) == 1));
            }
            if (!member.knowsLeader) {
                return "Eno_leader\n";
            } else if (op == 'Y') {
                return answerRelayRequest(key);
            } else if (!relayed && member != leader) {
                return "M" + leader.address + "\n";
            } else if (op == 'X' && key.equals("held")) {
                waiters++;
                return "";
            } else if (op == 'X') {
                grants++;
                return "A" + number(FakeServer.TOKEN + grants) + frame.substring(9, 17) + key + "\n";
            }
            String id = frame.substring(1, 9);
            return (op == 'P' ? 'K' : id.equals(number(Request.NO_TOKEN)) ? 'N' : op) + id + key + "\n";
        }

        private String answerRelayRequest(String key) {
            String notHeld = "N" + number(Request.NO_TOKEN) + key + "\n";
            if (member == leader) {
                return notHeld;
            } else if (refusal != null) {
                return "Y" + leader.address + " " + refusal + "\n";
            }
            relayed = true;
            return "Y" + leader.address + "\n" + (answerAfterRelay == null ? notHeld : answerAfterRelay);
        }
    }

    final List<Member> members = new ArrayList<>();
    /** All that there have been, the oldest first. */
    final List<Session> sessions = new ArrayList<>();
    final List<Asked> asked = new ArrayList<>();
    Member leader;
    /** Why every relay is refused, or null. */
    String refusal;
    /** Unless this is null, it comes through a new relay in place of the leader's answer. */
    String answerAfterRelay;
    boolean sendsKeepAlives = true;
    /** Whether all members greet, but answer no request. */
    boolean stalls;
    int grants;

    private final TestClock clock;

    /** Takes the places of the scene's servers. */
    RelayingCluster(Scene scene) throws IOException {
        clock = scene.clock;
        for (String host : List.of("a.test", "b.test", "c.test")) {
            FakeServer replaced = scene.hosts.get(host).get(0);
            replaced.close();
            members.add(new Member(scene.address(host), new InetSocketAddress(replaced.ip(), replaced.port())));
        }
        leader = members.get(0);
    }

    private static int textStart(String frame) {
        return switch (frame.charAt(0)) {
            case '\n' -> 0;
            case 'Y' -> 2;
            case 'P' -> 13;
            case 'X' -> 22;
            default -> 9;
        };
    }

    private static String number(long value) {
        return new String(ByteBuffer.allocate(Long.BYTES).putLong(value).array(), ISO_8859_1);
    }

    List<Session> open() {
        return sessions.stream().filter(Session::isOpen).toList();
    }

    List<Session> relays() {
        return open().stream().filter(session -> session.relayed).toList();
    }

    /** Handles all that has arrived, and reports whether there was anything. */
    boolean serve() throws IOException {
        boolean wasBusy = false;
        for (Member member : members) {
            wasBusy |= member.accept();
        }
        for (Session session : open()) {
            wasBusy |= session.serve();
        }
        return wasBusy;
    }

    /** Announces a leader, and ends the relays to the former one. */
    void elect(Member elected) throws IOException {
        leader = elected;
        for (Session session : open()) {
            if (session.relayed) {
                session.channel.close();
            } else if (session.hasDigest) {
                session.send("L" + elected.address + "\n");
            }
        }
    }

    @Override
    public void close() throws IOException {
        for (Member member : members) {
            member.repair();
            member.refuseDials();
        }
        for (Session session : sessions) {
            session.channel.close();
        }
    }
}
