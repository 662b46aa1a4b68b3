# Five servers on Kubernetes 1.31 or later. The addon's docs/containers.md explains how to create
# the Secrets "synced" and "synced-operator", which this file expects in the same namespace.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synced
spec:
  serviceName: synced
  replicas: 5
  # The pod synced-N is server N.
  ordinals:
    start: 1
  # A server is ready only with a majority, so the pods must not wait for each other to start.
  # Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  # Lets a restarted server fetch the rest of its logs and take back its rooms.
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: synced}
  template:
    metadata:
      labels: {app.kubernetes.io/name: synced}
    spec:
      automountServiceAccountToken: false
      # These variables would start with SYNCED_, like the server's settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: synced}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: synced}
      containers:
        - name: synced
          # Replace this with the image in your registry.
          image: synced:local
          args: [serve, --config, /etc/synced/server.toml]
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: SYNCED_CLUSTER_BOOTSTRAP_UNTIL
              valueFrom:
                secretKeyRef: {name: synced, key: bootstrap-until, optional: true}
            - {name: SYNCED_DATA_DIR, value: /var/lib/synced/data}
            - {name: SYNCED_STATS_FILE, value: /var/lib/synced/stats.json}
            - {name: SYNCED_API_TOKEN_FILE, value: /etc/synced/api-token}
            - {name: SYNCED_API_READ_TOKEN_FILE, value: /etc/synced/read-token}
            - {name: SYNCED_LOG_FORMAT, value: json}
            # Half of the memory limit below, so that the quotas refuse before the kernel kills.
            - {name: SYNCED_MEMORY_MB_MAX, value: "512"}
            # Shared machines pause for longer than the default election timeout of 5 ms.
            - {name: SYNCED_CLUSTER_TICK_US, value: "5000"}
          ports:
            - {name: players, containerPort: 4870, protocol: UDP}
            - {name: players-tcp, containerPort: 4870, protocol: TCP}
            - {name: peers, containerPort: 4970, protocol: UDP}
            - {name: api, containerPort: 4880, protocol: TCP}
          # The API starts after the server has read its logs.
          startupProbe:
            httpGet: {path: /health, port: api}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /health, port: api}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /ready, port: api}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # There is no CPU limit, because a throttled leader looks like a failed one.
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # Each container sees only its own key.
          volumeMounts:
            - {name: data, mountPath: /var/lib/synced}
            - {name: secret, mountPath: /etc/synced/server.toml, subPathExpr: $(POD).server.toml}
            - {name: secret, mountPath: /etc/synced/certificate.pem, subPathExpr: $(POD).certificate.pem}
            - {name: secret, mountPath: /etc/synced/key.pem, subPathExpr: $(POD).key.pem}
            - {name: secret, mountPath: /etc/synced/resume.key, subPathExpr: $(POD).resume.key}
            - {name: secret, mountPath: /etc/synced/api-token, subPath: api-token}
            - {name: secret, mountPath: /etc/synced/read-token, subPath: read-token}
      volumes:
        - name: secret
          secret: {secretName: synced, defaultMode: 288} # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Node maintenance takes one server at a time, so that another one can still fail.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synced
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: synced}
---
# Gives each server the name synced-N.synced. Servers need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: synced
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: synced}
  ports:
    - {name: peers, port: 4970, protocol: UDP}
    - {name: api, port: 4880, protocol: TCP}
---
# For a backend. Any ready server answers for the whole cluster.
apiVersion: v1
kind: Service
metadata:
  name: synced-api
spec:
  selector: {app.kubernetes.io/name: synced}
  ports:
    - {name: api, port: 4880, protocol: TCP}
---
# Players are sent to a particular server, so each needs its own public address. "Local" keeps their
# addresses, on which quotas and bans depend. A server that is not ready may still have players.
apiVersion: v1
kind: Service
metadata:
  name: synced-1
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: synced-1}
  ports:
    - {name: players, port: 4870, protocol: UDP}
    - {name: players-tcp, port: 4870, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: synced-2
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: synced-2}
  ports:
    - {name: players, port: 4870, protocol: UDP}
    - {name: players-tcp, port: 4870, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: synced-3
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: synced-3}
  ports:
    - {name: players, port: 4870, protocol: UDP}
    - {name: players-tcp, port: 4870, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: synced-4
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: synced-4}
  ports:
    - {name: players, port: 4870, protocol: UDP}
    - {name: players-tcp, port: 4870, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: synced-5
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: synced-5}
  ports:
    - {name: players, port: 4870, protocol: UDP}
    - {name: players-tcp, port: 4870, protocol: TCP}
---
# Keeps one backup for each day of the week. The Secret "synced-operator" has the operator's
# certificate, but not the key of the certificate authority.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: synced-backup
spec:
  schedule: "0 4 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels: {app.kubernetes.io/name: synced-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              # Use the image of the servers.
              image: synced:local
              command:
                - sh
                - -c
                - >-
                  exec synced rooms backup /var/lib/synced-backups/`date +%a`.backup
                  --directory /etc/synced --without-authority
              # The command holds the whole backup in memory, several times.
              resources:
                requests: {cpu: 250m, memory: 1Gi}
                limits: {memory: 1Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /var/lib/synced-backups}
                - {name: operator, mountPath: /etc/synced, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: synced-backups}
            - name: operator
              secret: {secretName: synced-operator, defaultMode: 288} # 0440
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: synced-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
