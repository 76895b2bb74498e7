#!/bin/sh
# Holds a lock while it handles each line of its input. Needs Linux, curl and jq.
# Usage: seq 3 | sh lock.sh URL...    (one URL for each node)
# The CA and the secret come from the folder TICKET_SECRETS_DIR. TICKET_SECRET gives just a secret.
#
# Unlike "ticket run", it renews only between steps, so each step must take less than half the
# lease. It cannot stop a step whose lock is lost. It reads the secret only once, and does not
# get around a slow or failing name lookup.
set -eu
nodes="${*:?give the URL of each node} "
key=${KEY:-report}
# All times are in milliseconds from here on.
lease=$(jq -n "${LEASE:-10} * 1000 | round")
longest_wait=$(jq -n "${WAIT:-30} * 1000 | round")
patience=3000 # for a node to answer

# This clock is never set back, and counts a suspend. It ticks every 10 ms.
read_clock() {
  read -r uptime _ </proc/uptime
  now=${uptime%.*}${uptime#*.}0
}
before() { read_clock && [ "$now" -lt "$1" ]; }
field() { printf %s "$body" | jq -r "$1"; }
fail() { printf '%s\n' "$*" >&2 && exit 1; }

secret=${TICKET_SECRET:-} ca_file=
if [ -n "${TICKET_SECRETS_DIR:-}" ]; then
  ca_file=$TICKET_SECRETS_DIR/ca.crt
  [ -r "$ca_file" ] || fail "cannot read $ca_file"
  # The secret is the first line that is no comment, without the spaces and quotes around it.
  [ -n "$secret" ] || secret=$(jq -Rrn 'first(inputs | sub("^[\ufeff\\s]+"; "") | sub("\\s+$"; "") | select(test("^[^#]")))
    | sub("^(?<quote>[\"\u0027])(?<bare>.+)\\k<quote>$"; .bare)' "$TICKET_SECRETS_DIR/client-secret")
  for url; do # or the secret would travel in clear
    case $url in https://*) ;; *) fail "with TICKET_SECRETS_DIR, each URL must begin with https://" ;; esac
  done
fi

# post TIMEOUT PATH CURL_ARGS... asks one node, and sets sent, status and body.
# If that node does not decide, it fails, and the next call goes to another.
post() {
  seconds=$((($1 + 999) / 1000)) url=${nodes%% *}/$2
  shift 2
  read_clock && sent=$now
  # The header comes from a pipe, so that ps does not show the secret.
  if body=$(printf 'Authorization: Bearer %s' "$secret" |
    curl -sS -m "$seconds" ${ca_file:+--cacert "$ca_file"} -H @- -w '%{http_code}' \
      --data-urlencode "key=$key" "$@" "$url" 2>&1); then
    status=${body#"${body%???}"} body=${body%???}
    case $status in 429 | 5??) ;; *) return 0 ;; esac
    case $body in *'"waiting_period_s"'*) return 0 ;; esac # no other node would grant either
  fi
  status=failed body="no answer: $body" nodes="${nodes#* }${nodes%% *} "
  sleep 0.3
  return 1
}

# repeat_until LIMIT PATH CURL_ARGS... also sets repeated.
repeat_until() {
  limit=$1 repeated=false
  shift
  while ! post $patience "$@" && before "$limit"; do repeated=true; done
}

release() { read_clock && repeat_until $((now + patience)) release -d token="$1"; }

acquire() {
  read_clock
  wait_ends=$((now + longest_wait)) wait=0 abandoned= # queue only at a node that has just answered
  while :; do
    id=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
    if ! post $((wait + patience)) acquire -d lease="${lease}ms" -d wait="${wait}ms" -d call_id="$id" \
      ${abandoned:+-d "abandoned=$abandoned"}; then
      before $((wait_ends + patience)) || fail "not acquired: $body"
      wait=0 abandoned=$(echo "$id${abandoned:+,$abandoned}" | cut -d, -f1-64)
      continue
    fi
    case $status in 200 | 409 | 503) ;; *) fail "not acquired: $body" ;; esac
    # A call whose answer was lost may have been granted, and would block the key for a lease.
    leftovers=${abandoned:+$(field '.abandoned_tokens[]?')}
    for leftover in $leftovers; do (release "$leftover"); done
    [ "$status" != 200 ] || break
    before $wait_ends || [ -n "$leftovers" ] || fail "not acquired: $body"
    wait=$((wait_ends > now ? wait_ends - now : 0)) abandoned=
  done
  token=$(field .token)
}

# renew LIMIT sets the deadline. It counts from the sending, because the answer may have been delayed.
renew() {
  repeat_until "$1" renew -d token="$token" -d lease="${lease}ms"
  [ "$status" = 200 ] || fail "lock lost: $body"
  deadline=$((sent + $(field '.lease_s * 1000 | floor') - 10))
}

check() { before $deadline || fail "lock lost: no answer to a renewal within the lease"; }

acquire
trap 'release "$token"' EXIT
trap 'exit 1' HUP INT TERM
read_clock && renew $((now + lease)) # after a wait, only a renewal says when the lease ends
while read -r line; do
  check
  before $((deadline - lease * 2 / 3)) || renew $deadline
  check
  echo "$line under token $token" # your work
done
check
trap - EXIT
release "$token" # if no node answers, the lease runs out
# A repeated release also gets this answer if its first try has worked.
[ "$status" != 409 ] || $repeated || fail "lock lost: $body"
