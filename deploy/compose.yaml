# A three-node cluster for trying things out. It does not survive the loss of its one machine.
# This file alone has no TLS, and compose.tls.yaml adds it. How to start it: docs/CONTAINERS.md.
# To do without TLS, set COMPOSE_FILE=deploy/compose.yaml in .env, and put the secret files auth,
# cluster and admin into deploy/secrets, owned by user 65532. HTTP lock calls from outside a
# container are then refused, unless you allow plain HTTP below.
name: ticketd

# Variables and not flags, so that a rollback needs no other file: a server ignores unknown variables.
# compose.tls.yaml replaces them all, so set MEMBERS and GRANT_AFTER in .env, and not here.
x-environment: &environment
  TICKETD_MEMBERS: ${MEMBERS:-node1,node2,node3}
  # The waiting period after the loss of all volumes. It must cover the longest lease in use.
  TICKETD_GRANT_AFTER: ${GRANT_AFTER:-1m}
  TICKETD_AUTH_TOKEN_FILE: /run/secrets/auth
  TICKETD_CLUSTER_SECRET_FILE: /run/secrets/cluster
  TICKETD_ADMIN_TOKEN_FILE: /run/secrets/admin
  TICKET_AUTH_TOKEN_FILE: /run/secrets/auth
  TICKET_ADMIN_TOKEN_FILE: /run/secrets/admin
  # With http://, ticket may send the admin secret in clear, also to the other members.
  TICKET_HTTP: http://127.0.0.1:5280
  # "true" serves HTTP lock calls without TLS. Their secrets then cross the network in clear.
  TICKETD_ALLOW_PLAIN_HTTP: "false"

x-node: &node
  image: ticketd:local
  command: [serve, --cluster=compose, "--listen=0.0.0.0:5225", "--listen3=0.0.0.0:5228", "--listen-peer=0.0.0.0:5226", "--http=0.0.0.0:5280"]
  secrets: [auth, cluster, admin]
  # One name for all members, so that clients need no new settings when the members change.
  networks: {default: {aliases: [locks]}}
  # Without a limit, because a failure such as a full disk may pass. Docker cannot make an
  # exception for a removed member, so take its service away: docs/CONTAINERS.md.
  restart: unless-stopped
  # A member without a store waits for the others, which `up --wait` must not take for a failure.
  healthcheck: {start_period: 2m}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 10s

services:
  node1:
    <<: *node
    # This service builds the image for all.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    environment: {<<: *environment, TICKETD_ADDRESS: node1}
    volumes: ["node1:/var/lib/ticketd"]
    ports:
      - ${PUBLISH_ON:-127.0.0.1}:5280:5280
      - ${PUBLISH_ON:-127.0.0.1}:5241:5225
      - ${PUBLISH_ON:-127.0.0.1}:5251:5228
  node2:
    <<: *node
    environment: {<<: *environment, TICKETD_ADDRESS: node2}
    volumes: ["node2:/var/lib/ticketd"]
    ports:
      - ${PUBLISH_ON:-127.0.0.1}:5281:5280
      - ${PUBLISH_ON:-127.0.0.1}:5242:5225
      - ${PUBLISH_ON:-127.0.0.1}:5252:5228
  node3:
    <<: *node
    environment: {<<: *environment, TICKETD_ADDRESS: node3}
    volumes: ["node3:/var/lib/ticketd"]
    ports:
      - ${PUBLISH_ON:-127.0.0.1}:5282:5280
      - ${PUBLISH_ON:-127.0.0.1}:5243:5225
      - ${PUBLISH_ON:-127.0.0.1}:5253:5228
  node4:
    <<: *node
    profiles: [five]
    environment: {<<: *environment, TICKETD_ADDRESS: node4}
    volumes: ["node4:/var/lib/ticketd"]
    ports:
      - ${PUBLISH_ON:-127.0.0.1}:5283:5280
      - ${PUBLISH_ON:-127.0.0.1}:5244:5225
      - ${PUBLISH_ON:-127.0.0.1}:5254:5228
  node5:
    <<: *node
    profiles: [five]
    environment: {<<: *environment, TICKETD_ADDRESS: node5}
    volumes: ["node5:/var/lib/ticketd"]
    ports:
      - ${PUBLISH_ON:-127.0.0.1}:5284:5280
      - ${PUBLISH_ON:-127.0.0.1}:5245:5225
      - ${PUBLISH_ON:-127.0.0.1}:5255:5228

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:

# Compose mounts these files with their own permissions. They must be owned by the
# image's user (65532) and not be readable by others.
secrets:
  auth:
    file: ./secrets/auth
  cluster:
    file: ./secrets/cluster
  admin:
    file: ./secrets/admin
