# With throttle, an interruption between the certificate and its key affects only one member.
- name: Copy the host's directory to {{ ticketd_destination }}
  ansible.builtin.copy:
    src: "{{ ticketd_host_dir }}/"
    dest: "{{ ticketd_destination }}/"
    owner: root
    group: ticketd
    mode: "0640"
    directory_mode: "0750"
  register: ticketd_directory_copy
  throttle: "{{ ticketd_copies_at_once | default(1) }}"
  when: ticketd_secret_files == {} and (not ansible_check_mode or ticketd_host_dir is directory)
  diff: false
  no_log: true

- name: Create {{ ticketd_destination }}
  ansible.builtin.file:
    path: "{{ ticketd_destination }}"
    state: directory
    owner: root
    group: ticketd
    mode: "0750"
  register: ticketd_directory_creation
  when: ticketd_secret_files != {}

- name: Write ticketd_secret_files to {{ ticketd_destination }}
  ansible.builtin.copy:
    content: "{{ ticketd_secret_files[item] | string }}"
    dest: "{{ ticketd_destination }}/{{ item }}"
    owner: root
    group: ticketd
    mode: "0640"
  loop: "{{ ticketd_secret_files | list }}"
  register: ticketd_files_copy
  throttle: "{{ ticketd_copies_at_once | default(1) }}"
  diff: false
  no_log: true
