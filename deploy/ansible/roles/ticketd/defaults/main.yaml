# docs/ANSIBLE.md explains these. ticketd_package and ticketd_grant_after have no default, and
# vars/main.yaml has that of ticketd_address.
ticketd_cluster: prod
ticketd_secrets_dir: "{{ inventory_dir }}/ticketd-secrets"
ticketd_secret_files: {}
ticketd_settings: {}
ticketd_health_retries: 60
