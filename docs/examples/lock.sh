#!/bin/sh
# Holds the lock "report" while it handles each line of its input. Needs curl and jq.
# Usage: seq 3 | sh lock.sh URL...    (one URL for each node; a secret goes in TICKET_SECRET)
set -eu
nodes=${*:?give the URL of each node}
lease=${LEASE:-10}

# call SECONDS PATH CURL_ARGS... tries the nodes in turn, and sets status and body.
call() {
  timeout=$1 path=$2
  shift 2
  for _ in $(seq 30); do
    for node in $nodes; do
      # The header comes from a pipe, so that ps does not show the secret.
      body=$(printf 'Authorization: Bearer %s' "${TICKET_SECRET:-}" |
        curl -sS -m "$timeout" -H @- -w '%{http_code}' -d key=report "$@" "$node/$path") || continue
      status=${body#"${body%???}"} body=${body%???}
      case $status in 429 | 5??) ;; *) return 0 ;; esac
    done
    sleep 1
  done
  status=503
}

fail() {
  echo "$1: $status $body" >&2
  exit 1
}

# The wait is longer than the lease, so a repeat outlasts a grant whose response was lost.
call $((3 * lease + 10)) acquire -d wait=$((3 * lease)) -d lease="$lease"
[ "$status" = 200 ] || fail "not acquired"
token=$(printf %s "$body" | jq -r .token)
trap 'call 3 release -d token="$token"' EXIT

renew() {
  call 3 renew -d token="$token" -d lease="$lease"
  [ "$status" = 200 ] || fail "lock lost"
}

while read -r line; do
  renew
  echo "$line under token $token" # your work; each step must be well within the lease
done
renew # fails if the lock did not outlast the last step
