# The variables of an inventory. Two more are not set here:
#   ticketd_package  The package's absolute path on the control node. It is required.
#   ticketd_address  A DNS name in lower case, or an IPv4 address. The default is the host's name in the inventory.

# The cluster's name.
ticketd_cluster: prod
# Has a subdirectory for each member's address, which is copied to its /etc/ticketd/secrets. A directory that has no
# host in common with the inventory is refused, because it belongs to another cluster. The playbook issues and renews
# no certificate at all if one is not from "ticketd certs", if a key is encrypted, or if ca/ca.key is missing.
ticketd_secrets_dir: "{{ inventory_dir }}/ticketd-secrets"
# File names and contents, in place of that directory.
ticketd_secret_files: {}
# Further settings of the server, such as {TICKETD_MAX_LEASE: 1m}.
ticketd_settings: {}
# Repeats of a health check, two seconds apart.
ticketd_health_retries: 60
# The longest lease in use. It is required unless the settings limit the leases. A limit of zero is no limit.
ticketd_grant_after: >-
  {{ ticketd_settings.TICKETD_MAX_LEASE if ticketd_settings.TICKETD_MAX_LEASE | default('') | string is search('[1-9]') else '' }}
