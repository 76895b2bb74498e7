# A three-member cluster. Create the secret `ticketd` first: docs/CONTAINERS.md.
# This file alone has no TLS, and kustomization.yaml adds it.
# To do without TLS, give that secret the files auth, cluster and admin, and always apply this
# file with -f in place of -k. HTTP lock calls from outside a pod are then refused, unless you
# allow plain HTTP below.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ticketd-cluster
  namespace: ticketd
# Variables and not flags, so that a rollback needs no other file: a server ignores unknown variables.
data:
  TICKETD_CLUSTER: kubernetes
  # One for each replica. Only a pod without a store needs the list, so members need no restart after a change.
  TICKETD_MEMBERS: ticketd-1.ticketd.ticketd.svc.cluster.local,ticketd-2.ticketd.ticketd.svc.cluster.local,ticketd-3.ticketd.ticketd.svc.cluster.local
  # The waiting period after the loss of all volumes. It must cover the longest lease in use.
  TICKETD_GRANT_AFTER: 1m
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: ticketd-settings
  namespace: ticketd
# For the members, and for `ticket` in a member's pod. A change here makes
# no pod outdated, so run `kubectl rollout restart` before deploy/kubernetes/roll.
data:
  TICKETD_AUTH_TOKEN_FILE: /etc/ticketd/auth
  TICKETD_CLUSTER_SECRET_FILE: /etc/ticketd/cluster
  TICKETD_ADMIN_TOKEN_FILE: /etc/ticketd/admin
  TICKET_AUTH_TOKEN_FILE: /etc/ticketd/auth
  TICKET_ADMIN_TOKEN_FILE: /etc/ticketd/admin
  # With http://, ticket may send the admin secret in clear, also to the other members.
  TICKET_HTTP: http://127.0.0.1:5280
  # "true" serves HTTP lock calls without TLS. Their secrets then cross the network in clear.
  TICKETD_ALLOW_PLAIN_HTTP: "false"
---
apiVersion: v1
kind: Service
metadata:
  name: ticketd
  namespace: ticketd
  labels: {app.kubernetes.io/name: ticketd}
spec:
  # The service's name leads to every member, so it is the only address that our clients need.
  clusterIP: None
  # Members must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: ticketd}
  ports:
    - {name: locks, port: 5225}
    - {name: peers, port: 5226}
    - {name: wire3, port: 5228}
    - {name: http, port: 5280}
---
# Any member takes HTTP lock calls, but most callers try only one address. This one leads to a ready member.
apiVersion: v1
kind: Service
metadata:
  name: ticketd-http
  namespace: ticketd
spec:
  selector: {app.kubernetes.io/name: ticketd}
  ports:
    - {name: http, port: 5280}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ticketd
  namespace: ticketd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: ticketd}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ticketd
  namespace: ticketd
spec:
  serviceName: ticketd
  # Change it together with TICKETD_MEMBERS. Lowering it removes no member: docs/CONTAINERS.md.
  replicas: 3
  # A pod's name is part of its member's address. The member's number may be another.
  ordinals: {start: 1}
  # The first pod cannot become ready until the others are running.
  podManagementPolicy: Parallel
  # Run deploy/kubernetes/roll after a change. Kubernetes' own rolling update ignores the
  # disruption budget, and with parallel pods it stops a member while another one is down.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: ticketd}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ticketd}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
      # A local volume is created where its pod first runs, so this keeps the volumes apart too.
      # For that, its storage class needs volumeBindingMode: WaitForFirstConsumer.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ticketd}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: ticketd
          image: ticketd:local
          args:
            - serve
            - --listen=0.0.0.0:5225
            - --listen3=0.0.0.0:5228
            - --listen-peer=0.0.0.0:5226
            - --http=0.0.0.0:5280
            - --log-format=json
          envFrom:
            - configMapRef: {name: ticketd-cluster}
            - configMapRef: {name: ticketd-settings}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: TICKETD_ADDRESS
              value: $(POD_NAME).ticketd.ticketd.svc.cluster.local
          ports:
            - {name: locks, containerPort: 5225}
            - {name: peers, containerPort: 5226}
            - {name: wire3, containerPort: 5228}
            - {name: http, containerPort: 5280}
          # The delay keeps an update from stopping the next pod before both other
          # members have reconnected to this one. They dial the address it connects from.
          # Behind NAT they depend on cluster DNS instead, which can be 30 seconds stale;
          # stopping the leader in that time would leave no majority. (The disruption budget
          # ignores minReadySeconds.)
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            initialDelaySeconds: 40
            periodSeconds: 2
          # Deliberately slow: a restart does not repair a disk, and restarting the leader
          # forces an election.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ticketd, subPath: store}
            - {name: secrets, mountPath: /etc/ticketd, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: ticketd, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
