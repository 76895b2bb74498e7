# Most tasks serve both tags. If they had both, skipping either tag would skip them.
- name: Note that this run includes the certificates and secrets
  ansible.builtin.set_fact:
    ticketd_with_certificates: true
  tags: certificates

- name: Note that this run includes the package and the settings
  ansible.builtin.set_fact:
    ticketd_with_upgrade: true
  tags: upgrade

- name: Prepare the machines
  when: ticketd_with_certificates or ticketd_with_upgrade
  tags: always
  block:
    - name: Check the inventory
      ansible.builtin.import_tasks: inventory.yaml

    - name: Check the machine
      ansible.builtin.import_tasks: machine.yaml

    - name: Check that the machine can do with these settings
      ansible.builtin.import_tasks: settings.yaml
      when: ticketd_with_upgrade

    - name: Check the certificates and secrets, and issue what is due
      ansible.builtin.import_tasks: secrets.yaml
      when: ticketd_with_certificates

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ ticketd_package }}"
        dest: /var/cache/ticketd.deb
        mode: "0644"
      register: ticketd_package_copy
      when: ticketd_with_upgrade

    # The check needs the service's user.
    - name: Install the package and the settings on a new machine
      ansible.builtin.import_tasks: install.yaml
      when: not ticketd_was_installed

    - name: Check that the server would start, before any member is changed
      ansible.builtin.import_tasks: preflight.yaml
      when: not ansible_check_mode

    # A server reloads these by itself. They wait for no health check, since an expired certificate may be the fault.
    - name: Copy the certificate and the secrets
      ansible.builtin.import_tasks: copy.yaml
      vars:
        ticketd_destination: /etc/ticketd/secrets
      when: ticketd_with_certificates and (ansible_check_mode or ticketd_secrets_differ)

    - name: Install the package and the settings on a machine that does not serve
      ansible.builtin.import_tasks: install.yaml
      when: ticketd_with_upgrade and ticketd_was_installed and not ticketd_was_serving

    - name: Bring the machines into service
      ansible.builtin.import_tasks: start.yaml
      when: ticketd_with_upgrade and not ansible_check_mode
