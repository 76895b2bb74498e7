"""Where the servers are and how to connect: from arguments, or else the variables of `ticket`, or else a folder."""

import codecs
import contextlib
import dataclasses
import os
import re
from collections.abc import Callable, Iterable
lazy import ssl  # only when TLS is used, because gevent has to patch it before anybody imports it

from ._event import Observer
from ._folder import NO_FOLDER, Folder, read_variable
from ._timers import RETRY_TIME

type TLS = bool | str | os.PathLike[str] | ssl.SSLContext

_SECRET_FILE_BOUND = 256 << 10  # the servers' too
_WHITE_SPACE = "\t\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))
_CONTROL = re.compile(r"[\0-\x08\n-\x1f\x7f-\x9f]")
_NOT_UTF_8 = re.compile(r"[\udc80-\udcff]")


@dataclasses.dataclass(frozen=True)
class Fixed[T]:
    value: T = dataclasses.field(repr=False)

    def read(self) -> T:
        return self.value


class FromFile[T]:
    """A setting that follows its file, so that rotating it needs no restart. The first read raises its errors."""

    _path: str
    _parse: Callable[[str, bytes], T]
    _bound: int
    _contents: bytes
    _value: T

    def __init__(self, path: str | os.PathLike[str], parse: Callable[[str, bytes], T], bound: int = -1) -> None:
        path = os.path.expanduser(path)
        path = path if os.path.isabs(path) else os.path.join(os.getcwd(), path)  # a daemon changes its directory
        self.__setstate__((path, parse, bound, _read(path, bound)))

    def read(self) -> T:
        """Return the last good contents, which are the present ones unless the file is being replaced."""
        with contextlib.suppress(OSError, ValueError):
            is_regular = os.path.isfile(self._path)  # a pipe could block
            if is_regular and (contents := _read(self._path, self._bound)) != self._contents:
                self._value, self._contents = self._parse(self._path, contents), contents
        return self._value

    def __getstate__(self) -> tuple[str, Callable[[str, bytes], T], int, bytes]:
        return self._path, self._parse, self._bound, self._contents  # an SSLContext cannot be pickled

    def __setstate__(self, state: tuple[str, Callable[[str, bytes], T], int, bytes]) -> None:
        self._path, self._parse, self._bound, self._contents = state
        self._value = self._parse(self._path, self._contents)


class SystemCAs:
    """TLS with the certificate authorities that the system trusts."""

    def __init__(self) -> None:
        self._context = ssl.create_default_context()

    def read(self) -> ssl.SSLContext:
        return self._context

    def __reduce__(self) -> tuple[type[SystemCAs], tuple[()]]:
        return SystemCAs, ()


type SecretSource = Fixed[bytes] | FromFile[bytes]
type TLSSource = Fixed[ssl.SSLContext | None] | FromFile[ssl.SSLContext] | SystemCAs


@dataclasses.dataclass(frozen=True)
class Settings:
    addresses: list[str]
    secret: SecretSource
    tls: TLSSource
    leader_timeout: float = RETRY_TIME  # how long a call looks for a leader, beyond its wait
    observer: Observer | None = None


def load_addresses(given: str | Iterable[str] | None, folder: Folder = NO_FOLDER) -> list[str]:
    if given is None and folder.addresses and not read_variable("TICKET_ADDR"):
        return _read_addresses(folder.addresses)
    if given is None:
        given = read_variable("TICKET_ADDR") or "127.0.0.1:5225"
    addresses = re.findall(r"[^,\s]+", given if isinstance(given, str) else ",".join(given))
    if not addresses:
        raise ValueError("the list of server addresses is empty")
    for address in addresses:
        split_address(address)
    return list(dict.fromkeys(addresses))


def _read_addresses(path: str) -> list[str]:
    contents = _read(path)
    try:
        return load_addresses(re.sub(rb"#[^\r\n]*", b"", contents).decode())
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from error


def split_address(address: str) -> tuple[str, int]:
    match = re.fullmatch(r"(?:\[([\w:.%-]+)\]|([\w.-]*)):([0-9]+)", address)
    if not match or not 0 < int(match[3]) < 65536:
        raise ValueError(f"invalid server address {address!r}: expected HOST:PORT, such as 10.0.0.1:5225 or [::1]:5225")
    return match[1] or match[2] or "localhost", int(match[3])


def load_secret(given: str | bytes | None, folder: Folder) -> SecretSource:
    if given is not None:
        return Fixed(given.encode() if isinstance(given, str) else given)
    if not (path := read_variable("TICKET_AUTH_TOKEN_FILE") or folder.secret):
        return Fixed(b"")
    return FromFile(path, _parse_secret, _SECRET_FILE_BOUND)


def _parse_secret(path: str, contents: bytes) -> bytes:
    """Follow the rules of client/testdata/secrets.txt. A secret need not be UTF-8."""
    lines = contents.decode(errors="surrogateescape").split("\n")
    lines = [line.removeprefix("\ufeff").strip(_WHITE_SPACE) for line in lines]
    for number, line in enumerate(lines, 1):
        if _CONTROL.search(line) and not _NOT_UTF_8.search(line):
            advice = "save the file as UTF-8, with LF or CRLF line ends"
            raise ValueError(f"line {number} of {path} contains a control character: {advice}")
    for line in lines:
        if line and not line.startswith("#"):
            return re.sub(r"""^(["'])(.+)\1$""", r"\2", line).encode(errors="surrogateescape")
    advice = "put a secret that starts with # in quotes"
    raise ValueError(f"{path} contains no secret: it is empty or has only comments ({advice})")


def load_tls(given: TLS | None, folder: Folder = NO_FOLDER) -> TLSSource:
    if given is None:
        given = _is_on("TICKET_TLS", default=folder.ca is not None)
    if given is False:
        return Fixed(None)
    path = (read_variable("TICKET_TLS_CA") or folder.ca) if given is True else given
    if not path:
        return SystemCAs()
    if isinstance(path, str | os.PathLike):
        return FromFile(path, _parse_certificates)
    if not hasattr(path, "wrap_bio"):  # isinstance would fail for a context that is older than gevent's patches
        raise TypeError(f"tls must be a bool, the path of a CA file or an ssl.SSLContext, not {type(path).__name__}")
    return Fixed(path)


def _parse_certificates(path: str, contents: bytes) -> ssl.SSLContext:
    blocks = re.findall(rb"(?m)^[^#\n]*-----BEGIN CERTIFICATE-----([^-]*)", contents)
    if not blocks:
        raise ValueError(f"{path} contains no certificate in PEM format")
    with contextlib.suppress(ssl.SSLError):
        context = ssl.create_default_context(cadata=contents.decode("ascii", "backslashreplace"))  # it takes only ASCII
        # OpenSSL passes over a block whose first line it does not recognise, and keeps one of two that are equal.
        if context.cert_store_stats()["x509"] >= len({b"".join(block.split()) for block in blocks}):
            return context
    advice = "copy it again, with each BEGIN and END on a line of its own"
    raise ValueError(f"{path} contains a certificate that cannot be read: {advice}")


def _is_on(variable: str, *, default: bool) -> bool:
    value = read_variable(variable).lower()
    if value not in ("true", "yes", "1", "false", "no", "0", ""):
        raise ValueError(f"{variable} must be true or false, not {value!r}")
    return value in ("true", "yes", "1") if value else default


def _read(path: str, bound: int = -1) -> bytes:
    with open(path, "rb") as file:
        contents = file.read(bound)
    if len(contents) == bound:
        raise ValueError(f"{path} is too large: it must be under {bound >> 10} KiB")
    if contents.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise ValueError(f"{path} is encoded as UTF-16: save it as UTF-8")
    return contents.removeprefix(codecs.BOM_UTF8)
