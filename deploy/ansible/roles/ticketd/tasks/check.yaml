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

- name: Read the machine's files, and what its name resolves to
  ansible.builtin.shell: |
    for file in /etc/ticketd/secrets/ca.crt /etc/ticketd/secrets/*-secret /var/lib/ticketd/STORE /etc/default/ticketd; do
      [ ! -e "$file" ] || echo "${file##*/} $(base64 -w 0 "$file")"
    done
    echo resolved $(getent ahosts {{ inventory_hostname | quote }})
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
    ticketd_found: "{{ dict(ticketd_files.stdout | regex_findall('(?m)^([^ ]+) (.*)$')) }}"
    ticketd_certificate: BEGIN CERTIFICATE-+([^-]+)
    ticketd_inventory_cas: "{{ lookup('file', ticketd_secrets_dir ~ '/ca/ca.crt') | regex_findall(ticketd_certificate) }}"
    ticketd_machine_cas: "{{ ticketd_found.get('ca.crt', '') | b64decode | regex_findall(ticketd_certificate) }}"
    ticketd_stored_clusters: "{{ ticketd_found.get('STORE', '') | b64decode | regex_findall('cluster: \"(.*)\"') }}"
    ticketd_old_settings: "{{ ticketd_found.get('ticketd', '') | b64decode }}"
    ticketd_setting: '(?m)^\ufeff?\s*(\w+) *= *["'']?(.*?)["'']?\s*$'
    ticketd_lost_settings: >-
      {% for name, value in dict(ticketd_old_settings | regex_findall(ticketd_setting)).items()
         if name != 'TICKETD_MEMBERS' and value | lower != ticketd_all_settings.get(name, '') | lower %} {{ name }}{% endfor %}
  block:
    - name: Check that the server would listen where the others reach it
      ansible.builtin.assert:
        that: ticketd_found.get('resolved', '') is not search('(^| )(127[.]|::1 )')
        fail_msg: >-
          {{ inventory_hostname }} resolves to a loopback address on this machine.
          Take that name out of the line for 127.0.1.1 in /etc/hosts, and in the machine's image.
        quiet: true

    # While the CA is being changed, one of the two files has both CAs.
    - name: Check that the machine trusts this CA
      ansible.builtin.assert:
        that: ticketd_machine_cas == [] or ticketd_machine_cas | intersect(ticketd_inventory_cas) != []
        fail_msg: >-
          This machine has another CA than {{ ticketd_secrets_dir }}, whose files would lock out the members and clients.
          Set ticketd_secrets_dir to the directory that the cluster was made with.
        quiet: true

    # Each step of a rotation keeps one of the lines of the step before.
    - name: Check that the secrets are the machine's, or the next step of a rotation
      ansible.builtin.assert:
        that: item not in ticketd_found or ticketd_old_secrets | intersect(ticketd_new_secrets) != []
        fail_msg: >-
          The machine's {{ item }} has no secret in common with that in {{ ticketd_secrets_dir }}/ca.
          Use the current directory and not an older backup, and skip no step of a rotation.
        quiet: true
      vars:
        ticketd_secret: '(?m)^[^#\s]\S*'
        ticketd_old_secrets: "{{ ticketd_found[item] | b64decode | regex_findall(ticketd_secret) }}"
        ticketd_new_secrets: "{{ lookup('file', ticketd_secrets_dir ~ '/ca/' ~ item) | regex_findall(ticketd_secret) }}"
      loop: [admin-secret, client-secret, cluster-secret]

    - name: Check that a store belongs to this cluster
      ansible.builtin.assert:
        that: ticketd_stored_clusters in [[], [ticketd_cluster | string]]
        fail_msg: >-
          The store in /var/lib/ticketd belongs to a standalone server, or to another cluster than {{ ticketd_cluster }}.
          Correct ticketd_cluster, or convert the server as docs/MEMBERS.md describes.
        quiet: true

    - name: Check that no setting made by hand is lost
      ansible.builtin.assert:
        that: ticketd_header in ticketd_old_settings or ticketd_lost_settings is falsy
        fail_msg: >-
          /etc/default/ticketd has settings that the inventory lacks or would change:{{ ticketd_lost_settings }}.
          Copy them to the inventory, or delete them from that file.
        quiet: true

    # The service is also active on a machine that only waits to become a member.
    - name: Note whether the cluster may depend on this machine
      ansible.builtin.set_fact:
        ticketd_was_serving: "{{ ticketd_stored_clusters != [] and ticketd_unit.status.ActiveState in ['active', 'reloading'] }}"

    - name: Read the members of a cluster that was set up by hand
      ansible.builtin.command: ticket member list --json --secrets-dir /etc/ticketd/secrets --http {{ inventory_hostname }}:5280
      register: ticketd_list
      changed_when: false
      check_mode: false
      when: ticketd_was_serving and ticketd_header not in ticketd_old_settings

    - name: Check that the machine could take back its place after re-imaging
      ansible.builtin.assert:
        that: >-
          (ticketd_list.stdout | from_json).members | rejectattr('tls') | rejectattr('wire3')
          | selectattr('client', 'eq', inventory_hostname ~ ':5225') | selectattr('peer', 'eq', inventory_hostname ~ ':5226') | list != []
        fail_msg: >-
          The playbook needs ticket member list to show this machine as {{ inventory_hostname }},
          with the default ports, and without tls= or wire3=.
        quiet: true
      when: ticketd_list is not skipped
