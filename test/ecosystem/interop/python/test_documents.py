"""The documents' examples in Python, each a program of its own."""

import subprocess
import sys
import unittest

from case import PATIENCE_S
from documents import ROOT, against, examples
from ticketd import Server


class Documents(unittest.TestCase):
    def test_examples(self) -> None:
        for where, code in examples("python"):
            if "ticketlock" in code:
                continue  # make python runs it
            with self.subTest(where), Server() as server:
                done = subprocess.run(
                    [sys.executable, "-c", against(code, server.addr)],
                    capture_output=True,
                    text=True,
                    timeout=PATIENCE_S,
                )
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertEqual(done.stderr, "")
                self.assertNotIn("not acquired", done.stdout)

    def test_the_documented_version_is_the_tested_one(self) -> None:
        tested = (ROOT / "test/ecosystem/interop/python/requirements.txt").read_text().split()[0]
        self.assertIn(f"`pip install {tested}`", (ROOT / "docs/THIRD-PARTY-CLIENTS.md").read_text())
