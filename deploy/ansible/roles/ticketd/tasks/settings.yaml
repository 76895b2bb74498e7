- name: Compare the machine's settings and members with the inventory
  vars:
    ticketd_lost_settings: >-
      {% for name, value in dict(ticketd_old_settings | regex_findall(ticketd_setting)).items()
         if name != 'TICKETD_MEMBERS' and value | lower != ticketd_all_settings.get(name, '') | lower %} {{ name }}{% endfor %}
  block:
    - name: Check that no setting made by hand is lost
      ansible.builtin.assert:
        that: ticketd_header in ticketd_old_settings or ticketd_lost_settings is falsy
        fail_msg: >-
          /etc/default/ticketd has settings that the inventory lacks or would change:{{ ticketd_lost_settings }}.
          Copy them to the inventory, or delete them from that file.
        quiet: true

    - name: Check the settings that a cluster in memory cannot change while it runs
      ansible.builtin.import_tasks: memory.yaml

    - name: Read the members of a cluster that was set up by hand
      ansible.builtin.command: ticket member list --json --secrets-dir /etc/ticketd/secrets --http {{ ticketd_own_address }}:5280
      register: ticketd_list
      changed_when: false
      check_mode: false
      when: ticketd_was_serving and ticketd_header not in ticketd_old_settings

    - name: Check that the machine could take back its place after re-imaging
      ansible.builtin.assert:
        that: >-
          (ticketd_list.stdout | from_json).members | rejectattr('tls') | rejectattr('wire3')
          | selectattr('client', 'eq', ticketd_own_address ~ ':5225')
          | selectattr('peer', 'eq', ticketd_own_address ~ ':5226') | list != []
        fail_msg: >-
          The playbook needs ticket member list to show this machine as {{ ticketd_own_address }},
          with the default ports, and without tls= or wire3=.
        quiet: true
      when: ticketd_list is not skipped

    # A server that does not answer may only need this run's certificate. The health checks report it otherwise.
    - name: Ask the server for the members
      ansible.builtin.command: "{{ ticketd_status_command }} --json"
      register: ticketd_known
      changed_when: false
      failed_when: false
      check_mode: false
      when: ticketd_was_serving

    # Such a member would keep its vote, but get neither upgrades nor new certificates.
    - name: Check that the inventory has every member
      ansible.builtin.assert:
        that: ticketd_forgotten == []
        fail_msg: >-
          The cluster has members that the inventory lacks: {{ ticketd_forgotten | join(' ') }}. Put them back, correct
          ticketd_address, or first run: ticket member remove {{ ticketd_forgotten | join(' ') }}
        quiet: true
      vars:
        ticketd_forgotten: >-
          {{ (ticketd_known.stdout | from_json).members | default([], true) | map(attribute='peer')
             | map('regex_replace', ':[0-9]+$', '') | reject('in', ticketd_members) | list }}
      when: ticketd_known.stdout | default('') is match('{')
