"""Whether a client's addresses have ever shown that they lead to a lock server."""

import dataclasses

HTTP_PORT_ADVICE = (
    "no address has ever greeted this client: is this the server's HTTP port, and not its port for locks?"
)


@dataclasses.dataclass
class Greetings:
    """A lock server speaks first, and an HTTP server waits for the client. So the wrong port shows only as silence."""

    was_accepted: bool = False  # some address has accepted a connection
    was_greeted: bool = False  # some address has spoken like a lock server, if only to turn the client away
    has_rejected_certificate: bool = False  # this explains the lack of a greeting, even at the right port

    def add_advice(self, message: str) -> str:
        if self.was_accepted and not self.was_greeted and not self.has_rejected_certificate:
            return f"{message}; {HTTP_PORT_ADVICE}"
        return message
