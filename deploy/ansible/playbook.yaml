# Installs, upgrades and repairs a cluster, and renews its certificates. See docs/ANSIBLE.md.

# A new cluster needs all its founders, so these machines cannot take turns.
- name: Distribute the secrets, and start the machines that do not serve
  hosts: ticketd
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - ticketd

- name: Update the running members, one at a time
  hosts: ticketd
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tags: upgrade
  tasks:
    - name: Update the member
      ansible.builtin.include_role:
        name: ticketd
        tasks_from: update
      when: ticketd_was_serving
