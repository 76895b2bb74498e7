# Each member is asked when its turn comes, because the leader may change during a long run.
# One that does not answer keeps its turn, and the health checks decide whether it may stop.
- name: Ask the member for its role
  ansible.builtin.command: "{{ ticketd_status_command }} --json"
  register: ticketd_own_status
  changed_when: false
  failed_when: false
  check_mode: false

- name: Note whether the member leads
  ansible.builtin.set_fact:
    ticketd_leads: "{{ (ticketd_own_status.stdout | from_json).role == 'leader' }}"
  when: ticketd_own_status.stdout | default('') is match('{')
