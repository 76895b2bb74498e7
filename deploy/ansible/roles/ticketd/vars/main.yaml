# The addresses of the whole group, so that a run for some of the hosts gives them the same list.
ticketd_addresses: "{{ dict(groups['ticketd'] | zip(groups['ticketd'])) | combine(ticketd_given_addresses) }}"
ticketd_given_addresses: >-
  {{ groups['ticketd'] | map('extract', hostvars) | selectattr('ticketd_address', 'defined')
     | items2dict(key_name='inventory_hostname', value_name='ticketd_address') }}
ticketd_members: "{{ ticketd_addresses.values() | sort }}"
ticketd_own_address: "{{ ticketd_addresses[inventory_hostname] }}"

# It goes by the address, because the inventories of two clusters may well use the same names.
ticketd_host_dir: "{{ ticketd_secrets_dir }}/{{ ticketd_own_address }}"

ticketd_member_settings:
  TICKETD_CLUSTER: "{{ ticketd_cluster }}"
  TICKETD_MEMBERS: "{{ ticketd_members | join(',') }}"
  TICKETD_ADDRESS: "{{ ticketd_own_address }}"
  TICKETD_GRANT_AFTER: "{{ ticketd_grant_after }}"
  TICKETD_SECRETS_DIR: /etc/ticketd/secrets
ticketd_all_settings: "{{ ticketd_settings | combine(ticketd_member_settings) }}"

# Later runs know their own settings file by this line.
ticketd_header: "# Written by the Ansible playbook of ticketd. Make changes in the inventory."

# Asks this machine, and no other member.
ticketd_status_command: ticket status --secrets-dir /etc/ticketd/secrets --http {{ ticketd_own_address }}:5280

# What the machine has, once machine.yaml has read it: the contents of files in base64, by their names.
ticketd_found: "{{ dict(ticketd_files.stdout | regex_findall('(?m)^([^ ]+) (.*)$')) }}"

# Finds the name and the value of each setting in a settings file.
ticketd_setting: '(?m)^\ufeff?\s*(\w+) *= *["'']?(.*?)["'']?\s*$'
ticketd_old_settings: "{{ ticketd_found.get('ticketd', '') | b64decode }}"
# The service copies its settings to /run/ticketd.env at each start.
ticketd_started_with: "{{ dict(ticketd_found.get('ticketd.env', '') | b64decode | regex_findall(ticketd_setting)) }}"

# Matches the values that switch a setting on.
ticketd_true: (?i)(true|yes|1)$
ticketd_in_memory: "{{ ticketd_settings.TICKETD_MEMORY | default('') | string is match(ticketd_true) }}"
ticketd_started_in_memory: >-
  {{ ticketd_started_with.TICKETD_MEMORY | default('') is match(ticketd_true) and 'TICKETD_CLUSTER' in ticketd_started_with }}

# Finds the base64 of each certificate in a PEM file.
ticketd_certificate: BEGIN CERTIFICATE-+([^-]+)

# The tasks set these where they apply: the tags of this run, and whether it runs ticketd certs.
ticketd_with_certificates: false
ticketd_with_upgrade: false
ticketd_issues: false
