# A three-node cluster for trying things out. It does not survive the loss of its one machine.
# How to start it: docs/DEPLOY.md.
name: ticketd

x-node: &node
  image: ticketd:local
  command:
    - serve
    - --cluster=compose
    - --listen=0.0.0.0:5225
    - --listen-peer=0.0.0.0:5226
    - --http=0.0.0.0:5280
    - --auth-token-file=/run/secrets/auth
    - --cluster-secret-file=/run/secrets/cluster
    - --admin-token-file=/run/secrets/admin
  secrets: [auth, cluster, admin]
  # One name for all members, so that clients need no new settings when the members change.
  networks: {default: {aliases: [locks]}}
  # Without a limit, because a failure such as a full disk may pass. Docker cannot make an
  # exception for a removed member, so take its service away: docs/DEPLOY.md.
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 10s

x-init: &init
  image: ticketd:local
  profiles: [init]
  network_mode: none
  read_only: true
  cap_drop: [ALL]
  environment:
    TICKETD_CLUSTER: compose
    TICKETD_MEMBER: >-
      1=node1:5225,node1:5226,http=node1:5280
      2=node2:5225,node2:5226,http=node2:5280
      3=node3:5225,node3:5226,http=node3:5280

services:
  node1:
    <<: *node
    # This service builds the image for all three.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    volumes: ["node1:/var/lib/ticketd"]
    ports: ["127.0.0.1:5280:5280"]
  node2:
    <<: *node
    volumes: ["node2:/var/lib/ticketd"]
    ports: ["127.0.0.1:5281:5280"]
  node3:
    <<: *node
    volumes: ["node3:/var/lib/ticketd"]
    ports: ["127.0.0.1:5282:5280"]

  init1:
    <<: *init
    command: [init, --node=1]
    volumes: ["node1:/var/lib/ticketd"]
  init2:
    <<: *init
    command: [init, --node=2]
    volumes: ["node2:/var/lib/ticketd"]
  init3:
    <<: *init
    command: [init, --node=3]
    volumes: ["node3:/var/lib/ticketd"]

volumes:
  node1:
  node2:
  node3:

# Compose mounts these files with their own permissions. They must be owned by the
# image's user (65532) and not be readable by others.
secrets:
  auth:
    file: ./secrets/auth
  cluster:
    file: ./secrets/cluster
  admin:
    file: ./secrets/admin
