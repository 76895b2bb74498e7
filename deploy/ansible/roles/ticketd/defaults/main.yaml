# docs/ANSIBLE.md explains these. ticketd_package and ticketd_grant_after have no default.
ticketd_cluster: prod
ticketd_secrets_dir: "{{ inventory_dir }}/ticketd-secrets"
ticketd_settings: {}
ticketd_health_retries: 60
