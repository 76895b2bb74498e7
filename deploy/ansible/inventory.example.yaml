# deploy/ansible/roles/ticketd/defaults/main.yaml explains the variables.
ticketd:
  hosts:
    a.example:
    b.example:
    c.example:
  vars:
    ticketd_package: "{{ inventory_dir }}/ticketd.deb"
    ticketd_grant_after: 1m # the longest lease that any client uses
    # For a cluster in memory, use this line instead of the one above:
    # ticketd_settings: {TICKETD_MEMORY: true, TICKETD_MAX_LEASE: 1m}
    ansible_pipelining: true
