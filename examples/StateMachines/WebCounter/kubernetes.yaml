# Three members of the counter, each with a name and a volume that stay its own. Kubernetes 1.31 or newer.
apiVersion: v1
kind: Service
metadata:
  name: counter-nodes
spec:
  clusterIP: None
  # Members have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: counter }
  ports:
    - { name: raft, port: 4001 }
---
# For clients: members that are not ready get no requests.
apiVersion: v1
kind: Service
metadata:
  name: counter
spec:
  selector: { app: counter }
  ports:
    - { name: http, port: 80, targetPort: http }
---
# Only members reach the Raft port. Pods of this namespace reach HTTP; add your ingress controller.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: counter
spec:
  podSelector:
    matchLabels: { app: counter }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: counter }
      ports:
        - { port: 4001 }
    - from:
        - podSelector: {}
      ports:
        - { port: 8080 }
---
# Drains and rollout.sh take a member only while the two others are ready. Do not set unhealthyPodEvictionPolicy to AlwaysAllow: a member
# that is not ready may still be needed for its vote.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: counter
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: counter }
---
# The backups of all members. The claim is not part of the StatefulSet, so it outlives the data volumes. It needs a storage class that
# supports ReadWriteMany, such as NFS: add storageClassName if the default one does not.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: counter-backups
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 10Gi }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: counter
spec:
  serviceName: counter-nodes
  # Not for scaling: the membership is stored with the data (docs/operations/membership.md).
  replicas: 3
  # Node ids begin with 1, so the names do too.
  ordinals: { start: 1 }
  # A member alone is never ready, so OrderedReady would wait for ever: at the first start, and after an outage of all.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate stops a second member while one is down, and ignores the budget. Apply a change, then run rollout.sh.
  # The null removes what Kubernetes has filled in if the set was created without a strategy; otherwise it refuses the change.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector:
    matchLabels: { app: counter }
  template:
    metadata:
      labels: { app: counter }
    spec:
      # The pause below, then up to 30 s for open requests, then the actor system.
      terminationGracePeriodSeconds: 60
      # Without the policy, each start of a pod would make all backups readable for the group.
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, fsGroupChangePolicy: OnRootMismatch }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app: counter }
      containers:
        - name: counter
          image: counter:1.0.0
          # No CPU limit: a throttled leader sends its heartbeats late.
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 512Mi }
          # It writes to its volumes only.
          securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          env:
            - name: Raft__NodeId
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - { name: Raft__Nodes__1, value: "counter-1.counter-nodes:4001" }
            - { name: Raft__Nodes__2, value: "counter-2.counter-nodes:4001" }
            - { name: Raft__Nodes__3, value: "counter-3.counter-nodes:4001" }
            - { name: Raft__ListenOn, value: "0.0.0.0" }
            - { name: Raft__DataPath, value: "/data" }
            - { name: Raft__BackupPath, value: "/backups" }
            # The image is read-only. Kubernetes starts no pod without its volumes, so this record need not outlive the pod.
            - { name: Raft__Hocon, value: 'raft-actors.host-directory = "/host"' }
            # Mutual TLS between the members. The README creates the secret.
            - name: Raft__Secret
              valueFrom:
                secretKeyRef: { name: counter-raft, key: secret }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: raft, containerPort: 4001 }
          # Kestrel stops listening at SIGTERM, and the Service needs a moment to stop sending requests here.
          lifecycle:
            preStop:
              sleep: { seconds: 5 }
          # A long log takes its time to be read.
          startupProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: backups, mountPath: /backups }
            - { name: host, mountPath: /host }
      volumes:
        - { name: host, emptyDir: {} }
        - name: backups
          persistentVolumeClaim: { claimName: counter-backups }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
