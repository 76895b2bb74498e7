"""Where the servers are and how to connect: from arguments, or else from the variables of `ticket`."""

import codecs
import dataclasses
import os
import pathlib
import re
import ssl
from collections.abc import Iterable

from ._errors import log

TLS = bool | str | os.PathLike[str] | ssl.SSLContext


@dataclasses.dataclass(frozen=True)
class Settings:
    addresses: list[str]
    secret: bytes = dataclasses.field(repr=False)
    tls: ssl.SSLContext | None


def load_addresses(given: str | Iterable[str] | None) -> list[str]:
    if given is None:
        given = os.environ.get("TICKET_ADDR", "127.0.0.1:5225")
    addresses = re.findall(r"[^,\s\ufeff]+", given if isinstance(given, str) else ",".join(given))
    if not addresses:
        raise ValueError("the list of server addresses is empty")
    for address in addresses:
        split_address(address)
    return list(dict.fromkeys(addresses))


def split_address(address: str) -> tuple[str, int]:
    match = re.fullmatch(r"(?:\[([\w:.%-]+)\]|([\w.-]*)):([0-9]+)", address)
    if not match or not 0 < int(match[3]) < 65536:
        raise ValueError(f"invalid server address {address!r}: expected HOST:PORT, such as 10.0.0.1:5225 or [::1]:5225")
    return match[1] or match[2] or "localhost", int(match[3])


def load_secret(given: str | bytes | None) -> bytes:
    if given is not None:
        return given.encode() if isinstance(given, str) else given
    if not (path := os.environ.get("TICKET_AUTH_TOKEN_FILE")):
        return b""
    secret = next((line for line in _read_lines(path) if not line.startswith(b"#")), None)
    if secret is None:
        raise ValueError(f"{path} contains only comments: put a secret that starts with # in quotes")
    if b"\r" in secret:
        log.warning("the secret in %s contains a carriage return: save the file with LF or CRLF line ends", path)
    quoted = re.fullmatch(rb"""(["'])(.+)\1""", secret)
    return quoted[2] if quoted else secret  # servers accept it without quotes, whether or not their file has them


def load_tls(given: TLS | None) -> ssl.SSLContext | None:
    if given is None:
        given = _is_on("TICKET_TLS")
    if given is False:
        return None
    if isinstance(given, ssl.SSLContext):
        return given
    path = os.environ.get("TICKET_TLS_CA") if given is True else given
    if not path:
        return ssl.create_default_context()
    try:
        return ssl.create_default_context(cadata=b"\n".join(_read_lines(path)).decode("ascii", "backslashreplace"))
    except ssl.SSLError as error:
        raise ValueError(f"{path} is not a PEM file of certificates") from error


def _is_on(variable: str) -> bool:
    value = os.environ.get(variable, "").lower()
    if value not in ("true", "yes", "1", "false", "no", "0", ""):
        raise ValueError(f"{variable} must be true or false, not {value!r}")
    return value in ("true", "yes", "1")


def _read_lines(path: str | os.PathLike[str]) -> list[bytes]:
    """Return the lines that are not blank, without byte order marks and surrounding spaces."""
    text = pathlib.Path(path).expanduser().read_bytes()
    if text.count(0) > len(text) / 4:
        raise ValueError(f"{path} is encoded as UTF-16: save it as UTF-8")
    lines = [bare for line in text.split(b"\n") if (bare := line.removeprefix(codecs.BOM_UTF8).strip())]
    if not lines:
        raise ValueError(f"{path} is empty")
    return lines
