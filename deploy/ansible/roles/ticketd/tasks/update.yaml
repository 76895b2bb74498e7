# What has made one member fail must not reach a second. A waiting period is no failure.
- name: Check the other members before anything is installed
  when: not ansible_check_mode
  block:
    - name: Wait until the member may be updated
      ansible.builtin.import_tasks: healthy.yaml
      vars:
        ticketd_accept_waiting_period: true
  rescue:
    - name: Stop with the reason
      ansible.builtin.include_tasks: explain.yaml

- name: Install the package and the settings
  ansible.builtin.import_tasks: install.yaml

# A handler would forget the restart if the run were interrupted. The service makes
# /run/ticketd.env at each start, with empty lines in place of comments.
- name: Compare the running server with what is installed
  ansible.builtin.shell: |
    [ "/proc/$(systemctl show --value --property MainPID ticketd)/exe" -ef /usr/bin/ticketd ] || echo program
    [ "$(grep '^[^#]' /etc/default/ticketd)" = "$(grep . /run/ticketd.env)" ] || echo settings
  register: ticketd_outdated
  changed_when: ticketd_outdated.stdout != ''
  check_mode: false

- name: Restart the member between two health checks
  when: ticketd_outdated.stdout != '' and not ansible_check_mode
  block:
    - name: Wait until the member may stop
      ansible.builtin.import_tasks: healthy.yaml

    - name: Restart the member
      ansible.builtin.systemd_service:
        name: ticketd
        state: restarted

    - name: Wait until the member is back
      ansible.builtin.import_tasks: healthy.yaml
  rescue:
    - name: Stop with the reason
      ansible.builtin.include_tasks: explain.yaml
