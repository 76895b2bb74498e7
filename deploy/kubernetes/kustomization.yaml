# ticketd.yaml with TLS, for a secret `ticketd` that holds a folder of `ticketd certs`:
#   kubectl apply -k deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [ticketd.yaml]
patches:
  - target: {kind: ConfigMap, name: ticketd-settings}
    patch: |
      - op: replace
        path: /data
        value: {TICKETD_SECRETS_DIR: /etc/ticketd, TICKET_SECRETS_DIR: /etc/ticketd}
  - target: {kind: StatefulSet, name: ticketd}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme, value: HTTPS}
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme, value: HTTPS}
