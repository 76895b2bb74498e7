#!/usr/bin/env bash
# Faults for ticketjepsen --attach --fault-script. They kill, pause or cut off one member at a time, through a
# command such as ssh. Never use this on a cluster in production.
#
# The kinds take turns. Each hits the leader first, then a follower, and so on. Settings come from the environment:
#
#   FAULT_KINDS    Which of kill, pause and cut to inject, separated by commas. Default: all three.
#   FAULT_SHELL    A command that runs its standard input as a shell script, as root on the host {}. Default: ssh as root.
#                  To log in as another user, set it to: ssh admin@{} sudo sh
#   FAULT_START    A command that starts a killed member on its machine, and returns. Default: systemctl start ticketd
#                  Without it, the script refuses to kill a server that is no service.
#   FAULT_TIMEOUT  After so many seconds, a member's machine heals the fault by itself. Default: 60.
#
# Each member needs a machine of its own, with ss, and with nft for cuts.
set -euo pipefail

default_shell='ssh -o BatchMode=yes -o ConnectTimeout=10 root@{} sh'
shell=${FAULT_SHELL:-$default_shell}
timeout=${FAULT_TIMEOUT:-60}

fail() {
  echo "remote-faults.sh: $*" >&2
  exit 1
}

# member_script prints the part that runs on the member's machine, in any POSIX shell.
member_script() {
  cat <<'END'
set -eu
PATH=$PATH:/usr/sbin:/sbin
# This directory exists for as long as the fault may need healing. Without it, heal touches nothing.
marker=/tmp/$name

fail() {
  echo "$*" >&2
  exit 1
}

# listening_pids PORT tells the member from any other ticketd on its machine.
listening_pids() {
  ss -Hltnp "sport = :$1" | grep -o '"ticketd",pid=[0-9]*' | cut -d = -f 2 | sort -u
}

inject() {
  command -v ss >/dev/null || fail "ss is not installed (Debian: apt-get install iproute2)"
  pid=$(listening_pids "$port")
  case $pid in
  '') fail "no ticketd listens on port $port, or this shell is not root's" ;;
  *[!0-9]*) fail "several ticketd listen on port $port, but each member needs a machine of its own" ;;
  esac
  if [ "$kind" = kill ] && [ -z "$start" ]; then
    systemctl is-active --quiet ticketd || fail "ticketd is no service here: set FAULT_START to a command that starts it"
  fi
  if [ "$kind" = cut ]; then
    command -v nft >/dev/null || fail "nft is not installed (Debian: apt-get install nftables)"
    # A cut goes by port, so it would hit every member on this machine.
    for peer_port in $(echo "$peer_ports" | tr , ' '); do
      if listening_pids "$peer_port" | grep -qvx "$pid"; then
        fail "another ticketd listens on port $peer_port, but each member needs a machine of its own"
      fi
    done
  fi

  # The timer comes before the fault, so that nothing stays broken if the caller dies or loses its connection.
  mkdir -m 700 "$marker"
  echo "$pid" >"$marker/pid"
  (trap '' HUP; sleep "$timeout"; heal) </dev/null >/dev/null 2>&1 &

  case $kind in
  kill) kill -KILL "$pid" ;;
  pause) kill -STOP "$pid" ;;
  cut) drop_peer_packets ;;
  esac
}

# Clients still reach the member, so a leader that is cut off has the chance to give wrong answers.
drop_peer_packets() {
  rules="tcp sport { $peer_ports } drop; tcp dport { $peer_ports } drop;"
  nft "table inet $name {
    chain incoming { type filter hook input priority 0; $rules }
    chain outgoing { type filter hook output priority 0; $rules }
  }"
}

restart() {
  sh -c "${start:-systemctl start ticketd}" </dev/null
  for _ in $(seq 300); do
    [ -z "$(listening_pids "$port")" ] || return 0
    sleep 0.1
  done
  fail "ticketd does not listen on port $port again"
}

heal() {
  [ -d "$marker" ] || return 0
  case $kind in
  kill) restart ;;
  pause) kill -CONT "$(cat "$marker/pid")" ;;
  cut) nft "add table inet $name; delete table inet $name" ;; # an interrupted inject may have left no table
  esac
  rm -rf "$marker"
}

"$verb"
END
}

# assign NAME VALUE prints an assignment for a POSIX shell.
assign() {
  local quote="'\\''"
  printf "%s='%s'\n" "$1" "${2//\'/"$quote"}"
}

# on_member runs $verb for the fault that $kind, $host, $port and $name describe.
on_member() {
  local peer_ports
  peer_ports=$(tr , '\n' <<<"${JEPSEN_PEER_ADDRS:-}" | sed 's/.*://' | sort -u | paste -sd ,)
  {
    assign verb "$verb"
    assign kind "$kind"
    assign name "$name"
    assign port "$port"
    assign peer_ports "$peer_ports"
    assign start "${FAULT_START:-}"
    assign timeout "$timeout"
    # The braces keep the shell from running a script that has arrived only in part.
    printf '{\n%s\n}\n' "$(member_script)"
  } | sh -c "${shell//'{}'/"$host"}"
}

check_settings() {
  [[ ${FAULT_KINDS:-kill} =~ ^(kill|pause|cut)(,(kill|pause|cut))*$ ]] || fail "FAULT_KINDS must be a list of kill, pause and cut"
  [[ $timeout =~ ^[1-9][0-9]*$ ]] || fail "FAULT_TIMEOUT must be a number of seconds"
  [[ $shell = *'{}'* ]] || fail "FAULT_SHELL must contain {}, which stands for the member's host"
  [ -n "${JEPSEN_PEER_ADDRS:-}" ] || fail "this script works only with ticketjepsen --attach"
}

# choose_fault sets $kind, $node, $role, $host and $port for fault $number.
choose_fault() {
  local kinds addrs turn
  IFS=, read -ra kinds <<<"${FAULT_KINDS:-kill,pause,cut}"
  IFS=, read -ra addrs <<<"$JEPSEN_ADDRS"
  kind=${kinds[(number - 1) % ${#kinds[@]}]}
  turn=$(((number - 1) / ${#kinds[@]}))
  node=$JEPSEN_LEADER
  role="the leader"
  if ((turn % 2 == 1)); then
    node=$((JEPSEN_LEADER % ${#addrs[@]} + 1))
    role="a follower"
  fi
  port=${addrs[node - 1]##*:}
  host=$(tr -d '[]' <<<"${addrs[node - 1]%:*}")
  # The cluster has supplied this address, and it becomes part of a command.
  [[ $host =~ ^[[:alnum:]:][[:alnum:]._:%-]*$ ]] || fail "node $node has the unusable address ${addrs[node - 1]}"
}

inject() {
  check_settings
  choose_fault
  name=ticketjepsen_$(od -An -N8 -tx8 /dev/urandom | tr -d ' ')
  echo "$kind $host $port $name" >"$state" # the leader will be another by the time of heal
  on_member || fail "could not inject the fault $kind on $host"
  echo "fault: $kind $host, $role"
}

heal() {
  [ -s "$state" ] || return 0
  read -r kind host port name <"$state"
  on_member || fail "could not heal the fault $kind on $host; if it was injected, that machine tries by itself $timeout s after it"
  rm "$state"
}

[[ $# = 2 && $1 =~ ^(inject|heal)$ && $2 =~ ^[1-9][0-9]*$ && -d ${JEPSEN_OUT:-} ]] ||
  fail "give this script to ticketjepsen --fault-script, which calls it with 'inject N' and 'heal N'"
verb=$1
number=$2
state=$JEPSEN_OUT/remote-fault-$number
if [ "$verb" = inject ]; then inject; else heal; fi
