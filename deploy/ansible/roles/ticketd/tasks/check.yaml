- name: Check the inventory
  ansible.builtin.assert:
    that:
      - ticketd_members | length >= 3
      - ticketd_package is defined and ticketd_package is abs and ticketd_package is file
      - ticketd_secrets_dir is abs
      - ticketd_grant_after is defined and ticketd_grant_after | string is match('([0-9.]+(ms|s|m|h))+$')
      - ticketd_settings is mapping and ticketd_settings | reject('match', '[A-Z][A-Z0-9_]*$') | list == []
      - ticketd_settings | select('in', ticketd_member_settings) | list == []
    fail_msg: >-
      The group ticketd needs at least three hosts, ticketd_package (a .deb file) and ticketd_grant_after (the longest
      lease, such as 1m). Paths must be absolute. ticketd_settings takes environment variables that the playbook does not set.
    quiet: true

# Without one, ticketd certs would make a new CA, which no member or client trusts.
- name: Check that the CA is there
  ansible.builtin.assert:
    that: (ticketd_secrets_dir ~ '/ca/ca.crt') is file
    fail_msg: >-
      There is no CA in {{ ticketd_secrets_dir }}. Restore that directory, or correct ticketd_secrets_dir.
      Only for a new cluster, run: ticketd certs {{ ticketd_members | join(' ') }} --dir {{ ticketd_secrets_dir | quote }}
    quiet: true

- name: Read the machine's CA, store identity and settings
  ansible.builtin.command:
    cmd: cat {{ item }}
    removes: "{{ item }}"
  loop:
    - /etc/ticketd/secrets/ca.crt
    - /var/lib/ticketd/STORE
    - /etc/default/ticketd
  register: ticketd_files
  changed_when: false
  check_mode: false
  no_log: true

- name: Read the state of the service
  ansible.builtin.systemd_service:
    name: ticketd
  register: ticketd_unit

- name: Compare the machine with the inventory
  vars:
    ticketd_certificate: BEGIN CERTIFICATE-+([^-]+)
    ticketd_inventory_cas: "{{ lookup('file', ticketd_secrets_dir ~ '/ca/ca.crt') | regex_findall(ticketd_certificate) }}"
    ticketd_machine_cas: "{{ ticketd_files.results[0].stdout | regex_findall(ticketd_certificate) }}"
    ticketd_stored_clusters: "{{ ticketd_files.results[1].stdout | regex_findall('cluster: \"(.*)\"') }}"
    ticketd_old_settings: "{{ ticketd_files.results[2].stdout }}"
    ticketd_setting_name: '(?m)^\ufeff?\s*(\w+)\s*='
    ticketd_dropped: "{{ ticketd_old_settings | regex_findall(ticketd_setting_name) | reject('in', ticketd_all_settings) | list }}"
  block:
    # While the CA is being changed, one of the two files has both CAs.
    - name: Check that the machine trusts this CA
      ansible.builtin.assert:
        that: ticketd_machine_cas == [] or ticketd_machine_cas | intersect(ticketd_inventory_cas) != []
        fail_msg: >-
          This machine has another CA than {{ ticketd_secrets_dir }}, whose files would lock out the members and clients.
          Set ticketd_secrets_dir to the directory that the cluster was made with.
        quiet: true

    - name: Check that a store belongs to this cluster
      ansible.builtin.assert:
        that: ticketd_stored_clusters in [[], [ticketd_cluster | string]]
        fail_msg: >-
          The store in /var/lib/ticketd belongs to a standalone server, or to another cluster than {{ ticketd_cluster }}.
          Correct ticketd_cluster, or convert the server as docs/MEMBERS.md describes.
        quiet: true

    - name: Check that no setting made by hand is lost
      ansible.builtin.assert:
        that: ticketd_header in ticketd_old_settings or ticketd_dropped == []
        fail_msg: >-
          /etc/default/ticketd has settings that the inventory lacks: {{ ticketd_dropped | join(', ') }}.
          Add them to ticketd_settings, or delete them from that file.
        quiet: true

    # The service is also active on a machine that only waits to become a member.
    - name: Note whether the cluster may depend on this machine
      ansible.builtin.set_fact:
        ticketd_was_serving: "{{ ticketd_stored_clusters != [] and ticketd_unit.status.ActiveState in ['active', 'reloading'] }}"
