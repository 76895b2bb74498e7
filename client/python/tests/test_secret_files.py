"""The client reads a secret file as all other programs do."""

import os
import pathlib
import tempfile
import unittest
from unittest import mock
from urllib.parse import unquote, unquote_to_bytes

from ticketlock import _folder, _settings


def secret_in(path):
    with mock.patch.dict(os.environ, TICKET_AUTH_TOKEN_FILE=str(path)):
        return _settings.load_secret(None, _folder.NO_FOLDER).read()


class SecretFiles(unittest.TestCase):
    def test_the_files_of_all_clients(self):
        lines = (pathlib.Path(__file__).parents[2] / "testdata/secrets.txt").read_text().splitlines()
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "secret")
        for contents, expected, *size in (line.split() for line in lines if line and not line.startswith("#")):
            with self.subTest(contents):
                path.write_bytes(unquote_to_bytes(contents).ljust(int(*size), b"\n"))
                if expected.startswith("!"):
                    self.assertRaisesRegex(ValueError, unquote(expected[1:]), secret_in, path)
                else:
                    self.assertEqual(secret_in(path), unquote_to_bytes(expected))

    def test_a_file_without_an_end(self):
        self.assertRaisesRegex(ValueError, "too large", secret_in, "/dev/zero")
