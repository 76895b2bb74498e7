# Installs, upgrades and repairs a cluster, and renews its certificates. See docs/ANSIBLE.md.
#
# A run has three stages:
#  1. It tries the new files on every machine with "ticketd check". Ansible's check mode skips that, and does not show
#     which certificates would be renewed.
#  2. It sets up the machines that are not serving yet, and starts them together.
#  3. It updates the running members one at a time, in the order of the inventory, but with the leader last. Before and
#     after each restart it waits until all are healthy, so it restarts none during a waiting period or while a disk is
#     full. A cluster that has only reached a limit counts as healthy, so that a run can raise that limit.
#
# It never deletes a store or its marker, and refuses an inventory that lacks a member. It takes over a cluster that
# was set up by hand if that has the default ports and no tls= or wire3= addresses, and if the inventory has every
# setting of /etc/default/ticketd.
#
# A run with only the tag "certificates" needs no package, and one with only "upgrade" needs no secrets. If you leave
# out a machine that is down with -l, the others still get their certificates.

# A new cluster needs all its founders, so these machines cannot take turns.
- name: Distribute the secrets, and start the machines that do not serve
  hosts: ticketd
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - ticketd

- name: Update the running followers, one at a time
  hosts: ticketd
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tags: upgrade
  tasks:
    - name: Find out whether the member leads
      ansible.builtin.include_role:
        name: ticketd
        tasks_from: leader
      when: ticketd_was_serving

    - name: Update the follower
      ansible.builtin.include_role:
        name: ticketd
        tasks_from: update
      when: ticketd_was_serving and not ticketd_leads | default(false)

# If the leader stopped earlier, it would hand over to a member whose restart is still to come.
# The leadership may have moved meanwhile, so more than one member can be left for this play.
- name: Update the leader
  hosts: ticketd
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tags: upgrade
  tasks:
    - name: Update the leader
      ansible.builtin.include_role:
        name: ticketd
        tasks_from: update
      when: ticketd_leads | default(false)
