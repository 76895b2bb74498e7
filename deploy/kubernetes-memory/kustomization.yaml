# The cluster of ../kubernetes in memory, without volumes. How to use it: docs/CONTAINERS.md.
#   kubectl apply -k deploy/kubernetes-memory
# The settings are in the StatefulSet, and not in a ConfigMap. Kubernetes refuses to take the volumes
# from an existing StatefulSet, so applying this to a cluster on disk by mistake changes nothing.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../kubernetes]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: ticketd, namespace: ticketd}
      spec:
        volumeClaimTemplates: null
        template:
          spec:
            # A member goes on for up to 30 seconds while its end could cost the locks.
            terminationGracePeriodSeconds: 45
            containers:
              - name: ticketd
                env:
                  - {name: TICKETD_MEMORY, value: "true"}
                  # A new cluster waits for this or for TICKETD_GRANT_AFTER, whichever is longer. So when you lower
                  # this, or come from disk, set that to the longest earlier lease until the first grant.
                  - {name: TICKETD_MAX_LEASE, value: 1m}
                volumeMounts:
                  - {mountPath: /var/lib/ticketd, $patch: delete}
