"""Any text names a lock, and stands for the same key in every client."""

import json
import pathlib

from support import ServerCase

from ticketlock import key_for, lock

VECTORS = json.loads((pathlib.Path(__file__).parents[3] / "proto/testdata/names.json").read_bytes())


class Names(ServerCase):
    def test_the_shared_vectors(self):
        self.assertGreater(len(VECTORS), 10)
        for vector in VECTORS:
            with self.subTest(vector["about"]):
                name = vector["text"] * vector["repeat"]
                if vector["key"] is None:
                    self.assertRaises(ValueError, key_for, name)
                    self.assertRaises(ValueError, lock, name)
                    continue
                self.assertEqual(key_for(name), vector["key"])
                with lock(name, client=self.client, wait=0) as held:
                    self.assertEqual(held.keys, (vector["key"],))
                    self.assertIsNone(self.client.try_acquire(vector["key"]))

    def test_what_is_no_text_is_refused(self):
        for name in b"k", 7, None, ["k"]:
            self.assertRaisesRegex(TypeError, "must be a str", key_for, name)
        self.assertRaises(ValueError, key_for, "a lone surrogate: \ud800")

    def test_a_set_is_mapped_before_it_is_counted_and_sorted(self):
        names = [f"a {number}" for number in range(15)] + ["a!"]
        with lock(*names, *map(key_for, names), client=self.client) as held:
            self.assertEqual(held.keys, tuple(sorted(map(key_for, names))))
            self.assertEqual(held.keys[0], "a!")
        self.assertRaisesRegex(ValueError, "not 17", lock, *names, "b")
