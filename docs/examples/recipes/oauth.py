"""Refreshes an OAuth token with once.py. Where a refresh token works only once, one of two concurrent refreshes fails.

`db` is a psycopg connection in autocommit mode, and `client` holds your client_id and client_secret.

- A holder that loses the lock still stores the new refresh token, because it has the only copy. Its caller may get
  LockLost, and can call again. Another caller may have sent the old token meanwhile.
- If the holder dies or times out after the provider has used up the old token, the new one is lost, which no lock can
  prevent. The provider answers invalid_grant until the user signs in again.
"""

import json
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

from psycopg import Connection

from once import compute_once


def access_token(db: Connection[Any], account: str, token_url: str, client: dict[str, str]) -> str:
    def read() -> str | None:
        query = "SELECT access_token FROM tokens WHERE account = %s AND expires_at > now() + interval '1 minute'"
        row = db.execute(query, [account]).fetchone()
        return row[0] if row else None

    def refresh() -> str:
        [(old,)] = db.execute("SELECT refresh_token FROM tokens WHERE account = %s", [account])
        form = urlencode({"grant_type": "refresh_token", "refresh_token": old, **client})
        with urlopen(token_url, form.encode(), timeout=10) as response:
            new = json.load(response)
        lifetime = new.get("expires_in", 300)  # a provider may leave it out, and state it only in its manual
        db.execute(
            "UPDATE tokens SET access_token = %s, refresh_token = %s, expires_at = now() + %s * interval '1 second'"
            " WHERE account = %s AND refresh_token = %s",  # unless the user has signed in again meanwhile
            [new["access_token"], new.get("refresh_token", old), lifetime, account, old],
        )
        return str(new["access_token"])

    return compute_once(f"oauth/{account}", read, refresh)
