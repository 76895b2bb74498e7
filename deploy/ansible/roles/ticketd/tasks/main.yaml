- name: Check the inventory and the machines before anything is changed
  ansible.builtin.import_tasks: check.yaml

- name: Issue the certificates that are missing or about to expire # noqa: run-once[task]
  ansible.builtin.command: ticketd certs --dir {{ ticketd_secrets_dir | quote }} {{ ticketd_members | map('quote') | join(' ') }}
  delegate_to: localhost
  run_once: true
  vars:
    ansible_become: false
  register: ticketd_certs
  changed_when: "ticketd_certs.stdout is search(': (created|changed);')"

- name: Show the warnings of ticketd certs # noqa: run-once[task]
  ansible.builtin.debug:
    var: ticketd_certs.stderr_lines
  run_once: true
  when: ticketd_certs.stderr is truthy

- name: Install the package and the settings
  ansible.builtin.include_tasks: install.yaml
  when: not ticketd_was_serving

# A server reloads these by itself. They wait for no health check, since an expired certificate may be the fault.
- name: Copy the certificate and the secrets
  ansible.builtin.copy:
    src: "{{ ticketd_secrets_dir }}/{{ inventory_hostname }}/"
    dest: /etc/ticketd/secrets/
    owner: root
    group: ticketd
    mode: "0640"
    directory_mode: "0750"
  throttle: 1 # an interruption between the certificate and its key then affects only one member
  when: not ansible_check_mode or (ticketd_secrets_dir ~ '/' ~ inventory_hostname) is directory
  diff: false
  no_log: true

- name: Bring the machines into service
  when: not ansible_check_mode
  block:
    # One that waits to become a member is restarted, because its settings may have changed.
    - name: Start and enable the service
      ansible.builtin.systemd_service:
        name: ticketd
        state: "{{ 'started' if ticketd_was_serving else 'restarted' }}"
        enabled: true
      when: not ticketd_was_serving or ticketd_unit.status.UnitFileState != 'enabled'

    # The verdict OK would also wait for the end of a new cluster's waiting period.
    - name: Wait until the cluster would survive the loss of a member
      ansible.builtin.command: "{{ ticketd_status_command }} --json"
      register: ticketd_status
      changed_when: false
      until: ticketd_status.rc == 0 and (ticketd_status.stdout | from_json).survives_loss
      retries: "{{ ticketd_health_retries }}"
      delay: 2

    - name: Report the waiting period
      ansible.builtin.debug:
        msg: The cluster grants no lock for another {{ ticketd_grants_in | round | int }} seconds, so that earlier leases can end.
      vars:
        ticketd_grants_in: "{{ (ticketd_status.stdout | from_json).grants_in_s }}"
      when: ticketd_grants_in > 0
  rescue:
    - name: Stop with the reason
      ansible.builtin.include_tasks: explain.yaml
