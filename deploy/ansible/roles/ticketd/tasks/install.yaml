# None of this affects a running server before its next start.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/ticketd.deb
    allow_downgrade: true
  when: not (ansible_check_mode and ticketd_package_copy is changed)

- name: Write the settings
  ansible.builtin.template:
    src: settings.j2
    dest: /etc/default/ticketd
    mode: "0644"
