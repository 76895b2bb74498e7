# Gives a member whose volume is lost a new one, with a store that takes its place in the cluster.
# NODE stands for the member's number. How to apply it: docs/CONTAINERS.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-ticketd-NODE
  namespace: ticketd
  labels: {app.kubernetes.io/name: ticketd}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: ticketd-replace-NODE
  namespace: ticketd
spec:
  # A join that was interrupted can be run again.
  backoffLimit: 3
  # A finished pod would keep the claim from being deleted the next time.
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: {app.kubernetes.io/name: ticketd-replace}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      # A local volume ties its member to a machine, which must not be that of another member.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ticketd}
                matchExpressions:
                  - {key: statefulset.kubernetes.io/pod-name, operator: NotIn, values: [ticketd-NODE]}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: join
          image: ticketd:local
          args:
            - join
            - ticketd.ticketd.svc.cluster.local
            - --address=ticketd-NODE.ticketd.ticketd.svc.cluster.local
            - --replaces=NODE
          envFrom:
            - configMapRef: {name: ticketd-settings}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ticketd, subPath: store}
            - {name: secrets, mountPath: /etc/ticketd, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-ticketd-NODE}
        - name: secrets
          secret: {secretName: ticketd, defaultMode: 0440}
