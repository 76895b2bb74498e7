#!/bin/sh
# A fault for ticketjepsen --fault-script: suspends node $2 of a cluster that the run started.
case $1 in
  inject) kill -STOP "${JEPSEN_NODE_PID:?}" ;;
  heal) kill -CONT "${JEPSEN_NODE_PID:?}" ;;
esac
