"""The third-party Python client's TLS modes, and secrets and certificates that are
renewed while it works."""

import asyncio
import os
import ssl
import tempfile
from collections.abc import Callable
from unittest import mock

from case import LEASE_S, Case
from certificates import Certificates
from cluster import NODES, Cluster
from saro_ticketing import TicketBroker
from ticketd import Server, free_port, secret_file

SECRET = "guarded"


class TLSServer(Server):
    """A server with a secret, for clients over TLS and without."""

    def __init__(self, certificates: Certificates):
        super().__init__()
        self.tls = f"127.0.0.1:{free_port()}"
        self.secrets = secret_file(self.dir, SECRET)
        self.command += [f"--listen-tls={self.tls}", f"--auth-token-file={self.secrets}", *certificates.flags]


class Modes(Case):
    def setUp(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="ticketd-interop-"))
        self.certificates = Certificates(folder)
        self.server = self.enterContext(TLSServer(self.certificates))

    async def takes_turns(self, broker: TicketBroker) -> None:
        holder = await broker.acquire("wrapped", 20, LEASE_S)
        waiter = asyncio.create_task(broker.acquire("wrapped", 20, LEASE_S))
        await self.until_waiters(self.server, 1)
        await holder.release()
        await (await waiter).release()

    async def test_an_authority_from_a_file(self) -> None:
        await self.takes_turns(await self.connect(self.server.tls, token=SECRET, tls=self.certificates.ca))

    async def test_without_verification(self) -> None:
        await self.takes_turns(await self.connect(self.server.tls, token=SECRET, tls="insecure-skip-verify"))

    async def test_the_authorities_of_the_system(self) -> None:
        with mock.patch.dict(os.environ, {"SSL_CERT_FILE": self.certificates.ca}):
            await self.takes_turns(await self.connect(self.server.tls, token=SECRET, tls="system-roots"))

    async def test_beside_clients_without(self) -> None:
        by_tls = await self.connect(self.server.tls, token=SECRET, tls=self.certificates.ca)
        without = await self.connect(self.server.addr, token=SECRET, tls="off")
        holder = await by_tls.acquire("shared", 20, LEASE_S)
        self.assertEqual(await self.failure(without, "shared", 0), "timeout")
        await holder.release()
        await (await without.acquire("shared", 20, LEASE_S)).release()

    async def test_who_does_not_trust_the_server_does_not_get_in(self) -> None:
        for tls in (self.certificates.other_ca, "system-roots"):
            broker = TicketBroker([self.server.tls], token=SECRET, tls=tls)
            self.assertEqual(await self.failure(broker, "wrapped", 2), "timeout")
        await self.until(lambda: "may not trust the server's certificate" in self.server.log())

    async def test_tls_does_not_replace_the_secret(self) -> None:
        broker = TicketBroker([self.server.tls], token="wrong", tls=self.certificates.ca)
        self.assertEqual(await self.failure(broker, "wrapped", 2), "timeout")

    async def test_a_certificate_is_renewed_under_clients(self) -> None:
        broker = await self.connect(self.server.tls, token=SECRET, tls=self.certificates.ca)
        before = self.shown()
        await self.while_working(broker, self.certificates.renew, lambda: self.shown() != before)

    async def test_a_secret_is_renewed_under_clients(self) -> None:
        broker = await self.connect(self.server.tls, token=SECRET, tls=self.certificates.ca)
        put = self.server.secrets.write_text
        await self.while_working(broker, lambda: put(f"{SECRET}\nnew\n"), lambda: self.reads() == 1)
        other = await self.connect(self.server.addr, token="new")
        await self.while_working(other, lambda: put("new\n"), lambda: self.reads() == 2)
        self.assertEqual(await self.failure(broker, "wrapped", 2), "timeout")
        old = TicketBroker([self.server.addr], token=SECRET)
        self.assertEqual(await self.failure(old, "wrapped", 2), "timeout")

    async def while_working(self, broker: TicketBroker, change: Callable[[], object], holds: Callable[[], bool]) -> None:
        """Changes something while a client works; no request fails for it."""
        working, turns = True, 0

        async def work() -> None:
            nonlocal turns
            while working:
                await (await broker.acquire("busy", 20, LEASE_S)).release()
                turns += 1

        worker = asyncio.create_task(work())
        await asyncio.to_thread(change)
        await self.until(holds)
        seen = turns
        await self.until(lambda: turns > seen + 10)
        working = False
        await worker

    def shown(self) -> str:
        """The certificate that the server shows at this moment."""
        host, port = self.server.tls.rsplit(":", 1)
        return ssl.get_server_certificate((host, int(port)), ca_certs=self.certificates.ca)

    def reads(self) -> int:
        return self.server.log().count("--auth-token-file: reloaded")


class ClusterOverTLS(Case):
    """Redirects lead to TLS again, across leader changes."""

    async def test_leaders_change_under_a_client(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="ticketd-interop-"))
        certificates = await asyncio.to_thread(Certificates, folder)
        cluster = await asyncio.to_thread(self.enterContext, Cluster(*certificates.flags, tls=True))
        broker = await self.connect(*cluster.tls, tls=certificates.ca)
        tokens = []
        for _ in range(NODES):
            leader = await asyncio.to_thread(cluster.leader)
            for _ in range(20):
                async with await broker.acquire("wrapped", 20, 2) as ticket:
                    tokens.append(ticket.token)
            await asyncio.to_thread(cluster.stop, leader)
            async with await broker.acquire("wrapped", 20, 2) as ticket:
                tokens.append(ticket.token)
            cluster.start(leader)
        self.assert_rising(tokens)
