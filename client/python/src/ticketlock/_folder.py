"""The environment variables, and the secrets folder that `ticketd certs` makes."""

import dataclasses
import os

CA_FILE, SECRET_FILE, ADDRESSES_FILE = "ca.crt", "client-secret", "addresses"


@dataclasses.dataclass(frozen=True)
class Folder:
    """The paths of the files that the folder has."""

    ca: str | None = None
    secret: str | None = None
    addresses: str | None = None


NO_FOLDER = Folder()


def read_variable(name: str) -> str:
    """Return the value without the CR of a Windows line end, or "" if the variable is unset or blank."""
    value = os.environ.get(name, "")
    return value.removesuffix("\r") if value.strip() else ""


def load_folder(given: str | os.PathLike[str] | None) -> Folder:
    source = "secrets_dir"
    if given is None:
        source = "TICKET_SECRETS_DIR"
        given = read_variable(source)
    if not (path := os.path.expanduser(given)).strip():
        return NO_FOLDER
    if not _exists(path):
        raise ValueError(f"{source}: the secrets folder {path} does not exist")
    if not os.path.isdir(path):
        raise ValueError(f"{source}: {path} is not a folder")
    files = (os.path.join(path, name) for name in (CA_FILE, SECRET_FILE, ADDRESSES_FILE))
    folder = Folder(*(file if _exists(file) else None for file in files))
    if folder == NO_FOLDER:
        raise ValueError(
            f"{source}: the secrets folder {path} has none of {CA_FILE}, {SECRET_FILE} and {ADDRESSES_FILE}: "
            'name the folder "clients" that "ticketd certs" made'
        )
    return folder


def _exists(path: str) -> bool:
    """Unlike os.path.exists, this passes over neither a broken link nor a lack of rights. That would turn TLS off."""
    try:
        os.lstat(path)
    except FileNotFoundError:
        return False
    return True
