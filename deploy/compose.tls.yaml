# Gives the members of compose.yaml TLS, with the folders of `ticketd certs`. Each folder must
# belong to the image's user (65532). How to use it: docs/CONTAINERS.md.

# These replace all variables of compose.yaml, because its secret files would win over the folder.
x-environment: &environment
  TICKETD_MEMBERS: ${MEMBERS:-node1,node2,node3}
  TICKETD_GRANT_AFTER: ${GRANT_AFTER:-1m}
  TICKETD_SECRETS_DIR: /secrets
  TICKET_SECRETS_DIR: /secrets
  # The health check must ask this member, and the folder has the name for all.
  TICKET_HTTP: 127.0.0.1:5280

services:
  node1:
    environment: !override {<<: *environment, TICKETD_ADDRESS: node1}
    secrets: !reset []
    volumes: ["./secrets/compose/node1:/secrets:ro"]
  node2:
    environment: !override {<<: *environment, TICKETD_ADDRESS: node2}
    secrets: !reset []
    volumes: ["./secrets/compose/node2:/secrets:ro"]
  node3:
    environment: !override {<<: *environment, TICKETD_ADDRESS: node3}
    secrets: !reset []
    volumes: ["./secrets/compose/node3:/secrets:ro"]
  node4:
    environment: !override {<<: *environment, TICKETD_ADDRESS: node4}
    secrets: !reset []
    volumes: ["./secrets/compose/node4:/secrets:ro"]
  node5:
    environment: !override {<<: *environment, TICKETD_ADDRESS: node5}
    secrets: !reset []
    volumes: ["./secrets/compose/node5:/secrets:ro"]
