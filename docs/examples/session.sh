#!/usr/bin/env bash
# Acquires and releases a lock over wire 2 (docs/reference/PROTOCOL.md), and prints the responses.
# It needs a server without a secret, such as the one that "make run" starts.
# Usage: bash session.sh
exec 3<>/dev/tcp/127.0.0.1/5225
read -r -u 3 hash nonce; echo "$hash $nonce"

# Answer the challenge. The empty string is the secret.
printf '%s%s' '' "$nonce" | openssl dgst -sha256 -binary | openssl base64 | tr '+/' '-_' | tr -d '=' >&3

# Acquire order-1: wait 0 (\0\0), lease 30 (\0\036), owner 7.
printf 'A\0\0\0\036\0\0\0\0\0\0\0\007order-1\n' >&3
answer=$(dd bs=1 count=25 status=none <&3 | od -An -v -tx1 | tr -d ' \n'); echo "$answer"

# Release it: the token is the first eight bytes after the A.
token=$(printf %s "${answer:2:16}" | sed 's/../\\x&/g')
printf 'R%border-1\n' "$token" >&3
dd bs=1 count=17 status=none <&3 | od -An -v -tx1c
