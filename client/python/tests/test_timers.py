"""The client has the same timers as the other clients."""

import pathlib
import re
import unittest

from ticketlock import _timers


class Timers(unittest.TestCase):
    def test_they_are_those_of_all_clients(self) -> None:
        text = (pathlib.Path(__file__).parents[2] / "testdata/timers.txt").read_text()
        shared = {name: int(ms) / 1000 for name, ms in re.findall(r"(?m)^(\w+) +(\d+)$", text)}
        self.assertEqual({name: value for name, value in vars(_timers).items() if name.isupper()}, shared)
