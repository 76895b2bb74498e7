# docs/ANSIBLE.md explains the variables.
ticketd:
  hosts:
    a.example:
    b.example:
    c.example:
  vars:
    ticketd_package: "{{ inventory_dir }}/ticketd.deb"
    ticketd_grant_after: 1m # the longest lease that any client uses
    ansible_pipelining: true
