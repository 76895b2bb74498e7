# Gives the members of compose.yaml TLS, with the folders of `ticketd certs`. Each folder must
# belong to the image's user (65532). How to use it: docs/CONTAINERS.md.
x-environment: &environment
  TICKETD_SECRETS_DIR: /secrets
  TICKET_SECRETS_DIR: /secrets
  # The health check must ask this member, and the folder has the name for all.
  TICKET_HTTP: 127.0.0.1:5280

services:
  node1:
    environment: !override {<<: *environment}
    secrets: !reset []
    volumes: ["./secrets/compose/node1:/secrets:ro"]
  node2:
    environment: !override {<<: *environment}
    secrets: !reset []
    volumes: ["./secrets/compose/node2:/secrets:ro"]
  node3:
    environment: !override {<<: *environment}
    secrets: !reset []
    volumes: ["./secrets/compose/node3:/secrets:ro"]
  node4:
    environment: !override {<<: *environment}
    secrets: !reset []
    volumes: ["./secrets/compose/node4:/secrets:ro"]
  node5:
    environment: !override {<<: *environment}
    secrets: !reset []
    volumes: ["./secrets/compose/node5:/secrets:ro"]
