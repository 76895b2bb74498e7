# Makes the members of compose.yaml a cluster in memory, without volumes. Name this file last,
# because compose.tls.yaml replaces all variables. How to use it: docs/CONTAINERS.md.
x-node: &node
  environment:
    TICKETD_MEMORY: "true"
    # A new cluster waits for this or for GRANT_AFTER, whichever is longer. So when you lower this,
    # or come from disk, set GRANT_AFTER to the longest earlier lease until the first grant.
    TICKETD_MAX_LEASE: ${MAX_LEASE:-1m}
  # The image declares a volume here, which Docker would create if nothing were mounted.
  volumes: [{type: tmpfs, target: /var/lib/ticketd, read_only: true}]
  # A member goes on for up to 30 seconds while its end could cost the locks.
  stop_grace_period: 45s

services:
  node1: *node
  node2: *node
  node3: *node
  node4: *node
  node5: *node
