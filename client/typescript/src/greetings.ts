const HTTP_PORT_ADVICE = "no address has ever greeted this client: is this the server's HTTP port, and not its port for locks?";

/**
 * Whether a client's addresses have ever shown that they lead to a lock server. That speaks first, while an HTTP server waits
 * for the client. So the wrong port shows only as silence.
 */
export class Greetings {
  /** Some address has accepted a connection. */
  wasAccepted = false;
  /** Some address has spoken like a lock server, if only to turn the client away. */
  wasGreeted = false;
  /** This explains the lack of a greeting, even at the right port. */
  hasRejectedCertificate = false;

  addAdvice(message: string): string {
    return this.wasAccepted && !this.wasGreeted && !this.hasRejectedCertificate ? `${message}; ${HTTP_PORT_ADVICE}` : message;
  }
}
