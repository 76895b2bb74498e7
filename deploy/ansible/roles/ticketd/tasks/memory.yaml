# Members that differ in these settings never connect, so an update of one at a time would leave the cluster without a spare vote.
- name: Check that no running member needs a setting that would cost the locks
  ansible.builtin.assert:
    that: ticketd_fixed_changes == []
    fail_msg: >-
      The inventory changes {{ ticketd_fixed_changes | join(' and ') }}. For a cluster in memory, or between disk and memory, that costs
      all locks. To accept this, first stop ticketd on every machine, including those that you have taken out of the inventory.
      If only this machine differs from the cluster, stop only its service.
    quiet: true
  vars:
    ticketd_equal:
      TICKETD_MEMORY: "{{ ticketd_started_in_memory == ticketd_in_memory }}"
      TICKETD_CLUSTER: "{{ ticketd_started_with.TICKETD_CLUSTER | default('') == ticketd_cluster | string }}"
      TICKETD_MEMBERS: "{{ ticketd_started_with.TICKETD_MEMBERS | default('') | regex_findall('[^, ]+') | sort == ticketd_members }}"
      TICKETD_MAX_LEASE: "{{ ticketd_started_with.TICKETD_MAX_LEASE | default('') == ticketd_settings.TICKETD_MAX_LEASE | default('') }}"
    ticketd_fixed_changes: "{{ ticketd_equal | dict2items | rejectattr('value') | map(attribute='key') | list }}"
  when: ticketd_was_serving and (ticketd_in_memory or ticketd_started_in_memory)

# A new cluster cannot know how long the leases of the last one were, but the machine's settings file still does.
# Its waiting period counts too: an interrupted run may have lowered the limit there before the earlier leases have ended.
- name: Check that a new cluster would wait for the leases of the last one
  vars:
    ticketd_old: "{{ dict(ticketd_old_settings | regex_findall(ticketd_setting)) }}"
    ticketd_old_in_memory: "{{ ticketd_old.TICKETD_MEMORY | default('') is match(ticketd_true) }}"
    ticketd_old_leases:
      - "{{ ticketd_old.TICKETD_MAX_LEASE | default('0', true) }}"
      - "{{ ticketd_old.TICKETD_GRANT_AFTER | default('0', true) }}"
    ticketd_waiting_periods:
      - "{{ ticketd_settings.TICKETD_MAX_LEASE | default('0') }}"
      - "{{ ticketd_grant_after }}"
  when: not ticketd_was_serving and (ticketd_in_memory or ticketd_old_in_memory)
  block:
    - name: Convert the earlier leases and the new waiting periods to microseconds
      ansible.builtin.command:
        argv: "{{ ['systemd-analyze', 'timespan'] + ticketd_old_leases + ticketd_waiting_periods }}"
      register: ticketd_timespans
      changed_when: false
      check_mode: false

    - name: Check that one of the waiting periods covers the earlier leases
      ansible.builtin.assert:
        that: ticketd_microseconds[:2] | max <= ticketd_microseconds[2:] | max
        fail_msg: >-
          An earlier cluster had leases of up to {{ ticketd_old_leases[0 if ticketd_microseconds[0] >= ticketd_microseconds[1] else 1] }},
          so a key could get two holders. Set ticketd_grant_after to that until the new cluster has granted a lock.
          If those leases have all ended, you can delete /etc/default/ticketd instead.
        quiet: true
      vars:
        ticketd_microseconds: "{{ ticketd_timespans.stdout | regex_findall('s: ([0-9]+)') | map('int') | list }}"
