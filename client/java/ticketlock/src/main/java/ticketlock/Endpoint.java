package ticketlock;

import java.net.InetSocketAddress;

/** One IP address of one of the client's addresses. A name can stand for several servers. */
record Endpoint(Address address, InetSocketAddress socketAddress) {
    /** The IPv4 and the IPv6 address of one name normally belong to the same machine. */
    boolean isAnotherServer(Endpoint other) {
        boolean sameVersion = socketAddress.getAddress().getClass() == other.socketAddress.getAddress().getClass();
        return !socketAddress.equals(other.socketAddress) && (sameVersion || !address.equals(other.address));
    }

    String ipAndPort() {
        String ip = socketAddress.getAddress().getHostAddress();
        return (ip.contains(":") ? "[" + ip + "]" : ip) + ":" + socketAddress.getPort();
    }
}
