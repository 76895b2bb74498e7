# docs/ANSIBLE.md explains these. ticketd_package has no default, and vars/main.yaml has that of ticketd_address.
ticketd_cluster: prod
ticketd_secrets_dir: "{{ inventory_dir }}/ticketd-secrets"
ticketd_secret_files: {}
ticketd_settings: {}
ticketd_health_retries: 60
# A limit of zero is no limit.
ticketd_grant_after: >-
  {{ ticketd_settings.TICKETD_MAX_LEASE if ticketd_settings.TICKETD_MAX_LEASE | default('') | string is search('[1-9]') else '' }}
