- name: Read the server's log and status
  ansible.builtin.shell: |
    journalctl --identifier ticketd --lines 10 --output cat
    {{ ticketd_status_command }} 2>&1
  register: ticketd_reason
  changed_when: false
  failed_when: false

- name: Stop, and leave the other members as they are
  ansible.builtin.fail:
    msg: "{{ ticketd_reason.stdout_lines }}"
