# The whole group, so that a run for some of the hosts gives them the same list.
ticketd_members: "{{ groups['ticketd'] | sort }}"

ticketd_member_settings:
  TICKETD_CLUSTER: "{{ ticketd_cluster }}"
  TICKETD_MEMBERS: "{{ ticketd_members | join(',') }}"
  TICKETD_ADDRESS: "{{ inventory_hostname }}"
  TICKETD_GRANT_AFTER: "{{ ticketd_grant_after }}"
  TICKETD_SECRETS_DIR: /etc/ticketd/secrets
ticketd_all_settings: "{{ ticketd_settings | combine(ticketd_member_settings) }}"

# Later runs know their own settings file by this line.
ticketd_header: "# Written by the Ansible playbook of ticketd. Make changes in the inventory."

# Asks this machine, and no other member.
ticketd_status_command: ticket status --secrets-dir /etc/ticketd/secrets --http {{ inventory_hostname }}:5280
