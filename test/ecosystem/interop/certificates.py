"""Certificates for the interop tests, by a program of ours."""

import pathlib
import subprocess

ROOT = pathlib.Path(__file__).parents[3]


class Certificates:
    """A folder with an authority, two pairs that it has signed, and an authority
    that nobody trusts."""

    def __init__(self, folder: str):
        subprocess.run(["go", "run", "./test/ecosystem/interop/certificates", folder], cwd=ROOT, check=True)
        self.ca, self.other_ca = f"{folder}/ca.pem", f"{folder}/other-ca.pem"
        self.pair = f"{folder}/cert.pem", f"{folder}/key.pem"
        self.next_pair = f"{folder}/next-cert.pem", f"{folder}/next-key.pem"
        self.flags = [f"--tls-cert={self.pair[0]}", f"--tls-key={self.pair[1]}"]

    def renew(self) -> None:
        """Puts the other pair into the place of the one in use."""
        for new, old in zip(self.next_pair, self.pair):
            pathlib.Path(new).replace(old)
