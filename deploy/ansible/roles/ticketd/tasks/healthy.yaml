# The second verdict is that of a leader at its limit of keys, waiters or connections, which takes a restart to raise.
- name: Wait until all members are healthy
  ansible.builtin.command: "{{ ticketd_status_command }}"
  register: ticketd_verdict
  changed_when: false
  until: >-
    ticketd_verdict.stdout is match('OK.* voters|.*the members are healthy')
    or ticketd_accept_waiting_period | default(false) and ticketd_verdict.stdout is match('DEGRADED: no lock is granted')
  retries: "{{ ticketd_health_retries }}"
  delay: 2
