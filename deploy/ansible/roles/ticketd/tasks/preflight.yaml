# A running server keeps its previous files if new ones are unusable, so no health check would notice them,
# and its next start would fail. This puts the new package, settings and secrets beside those in use, and
# lets ticketd check judge them there. What this run leaves out is taken from the machine.
- name: Try the new files
  vars:
    ticketd_trial: /var/cache/ticketd-trial
    ticketd_trial_secrets: /etc/ticketd/secrets.new # beside the real ones, so that relative links work
  block:
    - name: Make a copy of the secrets in use
      ansible.builtin.shell: |
        rm -rf {{ ticketd_trial_secrets }}
        [ ! -d /etc/ticketd/secrets ] || cp -aH /etc/ticketd/secrets {{ ticketd_trial_secrets }}
      changed_when: false

    - name: Put the new secrets into that copy
      ansible.builtin.import_tasks: copy.yaml
      vars:
        ticketd_destination: "{{ ticketd_trial_secrets }}"
        ticketd_copies_at_once: 0 # no limit
      when: ticketd_with_certificates

    - name: Note whether that has changed anything
      ansible.builtin.set_fact:
        ticketd_secrets_differ: "{{ [ticketd_directory_copy, ticketd_directory_creation, ticketd_files_copy] | select('changed') is any }}"

    - name: Run ticketd check # noqa: risky-shell-pipe
      ansible.builtin.shell:
        cmd: |
          set -e
          trap 'rm -rf {{ ticketd_trial }} {{ ticketd_trial_secrets }}' EXIT
          rm -rf {{ ticketd_trial }}
          install -d -m 755 {{ ticketd_trial }}
          {% if ticketd_with_upgrade %}
          root={{ ticketd_trial }} settings=-
          dpkg-deb --extract /var/cache/ticketd.deb $root
          {% else %}
          root= settings=/etc/default/ticketd
          {% endif %}
          umask 077
          sed -E 's,/etc/ticketd/secrets([^[:alnum:]._-]|$),{{ ticketd_trial_secrets }}\1,' $settings >{{ ticketd_trial }}/settings
          $root/usr/libexec/ticketd-service check {{ ticketd_trial }}/settings
        stdin: "{{ lookup('template', 'settings.j2') if ticketd_with_upgrade else '' }}"
      register: ticketd_check
      changed_when: false
      failed_when: false

    - name: Stop if the server would not start
      ansible.builtin.assert:
        that: ticketd_check.rc == 0
        fail_msg: >-
          The server would not start, so no member has been changed:
          {{ (ticketd_check.stdout ~ ' ' ~ ticketd_check.stderr) | replace(ticketd_trial_secrets, '/etc/ticketd/secrets') | trim }}
        quiet: true

    - name: Show the warnings of ticketd check
      ansible.builtin.debug:
        msg: "{{ ticketd_check.stdout_lines | reject('match', 'OK') | list }}"
      when: ticketd_check.stdout_lines | length > 1
