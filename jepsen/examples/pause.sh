#!/bin/sh
# A fault for ticketjepsen --fault-script: suspends each node in turn.
set -eu
verb=$1 number=$2
IFS=,
set -- ${JEPSEN_PIDS:?}
shift $(((number - 1) % $#))
case $verb in
  inject) kill -STOP "$1" ;;
  heal) kill -CONT "$1" ;;
esac
