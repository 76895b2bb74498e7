package ticketlock;

import java.net.InetAddress;
import java.net.UnknownHostException;

/** Finds the IP addresses of a host. That can block for long, so each lookup has a thread of its own. Tests replace it. */
interface Resolver {
    InetAddress[] lookUp(String host) throws UnknownHostException;
}
