#!/usr/bin/env python3
"""Stands in for the server that the Rust client's cluster tests start: reads
the settings that they put into the environment, and becomes a ticketd with
them. Its store, in TICKETD_ADAPTER_DIR, is made at its first start."""

import os
import pathlib
import subprocess

NAME = "theirs"
PEER_PORTS_ABOVE = 1000  # their ports are 15225 and up


def main() -> None:
    ticketd = os.environ["TICKETD_ADAPTER_BINARY"]
    clients = os.environ["cluster_peers"].split(",")
    node = clients.index(os.environ["cluster_self"]) + 1
    data = pathlib.Path(os.environ["TICKETD_ADAPTER_DIR"]) / f"node{node}"
    if not data.exists():
        members = [f"--member={i + 1}={client},{peer_of(client)}" for i, client in enumerate(clients)]
        subprocess.run(
            [ticketd, "init", "--data-dir", data, "--cluster", NAME, f"--node={node}", *members], check=True
        )
    os.execv(
        ticketd,
        [
            ticketd,
            "serve",
            "--grant-after=0s",
            "--cluster",
            NAME,
            "--data-dir",
            str(data),
            f"--heartbeat={os.environ['cluster_heartbeat_ms']}ms",
            f"--election-timeout={os.environ['cluster_election_timeout_ms']}ms",
        ],
    )


def peer_of(client: str) -> str:
    host, port = client.rsplit(":", 1)
    return f"{host}:{int(port) + PEER_PORTS_ABOVE}"


if __name__ == "__main__":
    main()
