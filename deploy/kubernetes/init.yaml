# Creates the three stores; apply it once. If a store already exists, its Job
# fails: init never overwrites one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ticketd-members
  namespace: ticketd
data:
  cluster: kubernetes
  member: >-
    1=ticketd-1.ticketd.ticketd.svc.cluster.local:5225,ticketd-1.ticketd.ticketd.svc.cluster.local:5226,http=ticketd-1.ticketd.ticketd.svc.cluster.local:5280
    2=ticketd-2.ticketd.ticketd.svc.cluster.local:5225,ticketd-2.ticketd.ticketd.svc.cluster.local:5226,http=ticketd-2.ticketd.ticketd.svc.cluster.local:5280
    3=ticketd-3.ticketd.ticketd.svc.cluster.local:5225,ticketd-3.ticketd.ticketd.svc.cluster.local:5226,http=ticketd-3.ticketd.ticketd.svc.cluster.local:5280
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-ticketd-1
  namespace: ticketd
  labels: {app.kubernetes.io/name: ticketd}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: ticketd-init-1
  namespace: ticketd
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: ticketd-init}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      # A local volume ties its member to a machine, so use three different machines.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ticketd-init}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: init
          image: ticketd:local
          args: [init, --node=1]
          env:
            - name: TICKETD_CLUSTER
              valueFrom: {configMapKeyRef: {name: ticketd-members, key: cluster}}
            - name: TICKETD_MEMBER
              valueFrom: {configMapKeyRef: {name: ticketd-members, key: member}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ticketd, subPath: store}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-ticketd-1}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-ticketd-2
  namespace: ticketd
  labels: {app.kubernetes.io/name: ticketd}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: ticketd-init-2
  namespace: ticketd
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: ticketd-init}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      # A local volume ties its member to a machine, so use three different machines.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ticketd-init}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: init
          image: ticketd:local
          args: [init, --node=2]
          env:
            - name: TICKETD_CLUSTER
              valueFrom: {configMapKeyRef: {name: ticketd-members, key: cluster}}
            - name: TICKETD_MEMBER
              valueFrom: {configMapKeyRef: {name: ticketd-members, key: member}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ticketd, subPath: store}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-ticketd-2}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-ticketd-3
  namespace: ticketd
  labels: {app.kubernetes.io/name: ticketd}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: ticketd-init-3
  namespace: ticketd
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: ticketd-init}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      # A local volume ties its member to a machine, so use three different machines.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ticketd-init}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: init
          image: ticketd:local
          args: [init, --node=3]
          env:
            - name: TICKETD_CLUSTER
              valueFrom: {configMapKeyRef: {name: ticketd-members, key: cluster}}
            - name: TICKETD_MEMBER
              valueFrom: {configMapKeyRef: {name: ticketd-members, key: member}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ticketd, subPath: store}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-ticketd-3}
