# Installs, upgrades and repairs a cluster, and renews its certificates. See docs/ANSIBLE.md.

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
