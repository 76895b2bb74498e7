- name: Bring the machines into service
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
      ansible.builtin.import_tasks: explain.yaml
