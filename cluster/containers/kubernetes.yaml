# A cluster of three hosts, for any namespace. docs/guides/containers.md says how to start, upgrade and restore it.

# For clients: leads to the hosts that are ready.
apiVersion: v1
kind: Service
metadata:
  name: daybook
spec:
  selector: {app: daybook}
  ports:
    - {name: https, port: 7400}
---
# Gives each host its name.
apiVersion: v1
kind: Service
metadata:
  name: daybook-hosts
spec:
  clusterIP: None
  # Hosts become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: {app: daybook}
  ports:
    - {name: https, port: 7400}
    - {name: node, port: 7401}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: daybook
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: daybook}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: daybook
spec:
  serviceName: daybook-hosts
  replicas: 3
  # No host becomes ready alone.
  podManagementPolicy: Parallel
  # A change of this file restarts nothing: run ./kubernetes-roll.sh after `kubectl apply`.
  # A RollingUpdate ignores the budget, and would stop a second pod while one is down.
  updateStrategy:
    type: OnDelete
    # `kubectl apply` would otherwise keep the default that an earlier file has left, and be refused.
    rollingUpdate: null
  selector:
    matchLabels: {app: daybook}
  template:
    metadata:
      labels: {app: daybook}
    spec:
      automountServiceAccountToken: false
      # The Service would add variables such as DAYBOOK_PORT, which Daybook reads as settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 7400
        # Otherwise each start would make the keys readable for the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          # Only preferred, so that it also runs on fewer than three machines.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: daybook}
      containers:
        - name: daybook
          image: localhost/daybook:latest
          imagePullPolicy: IfNotPresent
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DAYBOOK_CLUSTER_HOSTS
              value: "daybook-0.daybook-hosts.$(NAMESPACE).svc,\
                daybook-1.daybook-hosts.$(NAMESPACE).svc,\
                daybook-2.daybook-hosts.$(NAMESPACE).svc"
            - name: DAYBOOK_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: daybook, key: secret}
            # Before the first start, add the names that clients outside Kubernetes use, after commas.
            - name: DAYBOOK_SHARED_NAME
              value: daybook.$(NAMESPACE).svc
            # Or s3://BUCKET/daybook, with its AWS_ variables in the secret daybook-bucket.
            - name: DAYBOOK_BACKUP_DIRECTORY
              value: /var/backups/daybook
          envFrom:
            - secretRef: {name: daybook-bucket, optional: true}
          ports:
            - {name: https, containerPort: 7400}
            - {name: node, containerPort: 7401}
          # Endless: an empty host keeps this port closed while it waits, and a restore may run in it.
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /health/live}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1000000000
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /health/live}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /health/member}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/daybook}
            - {name: backups, mountPath: /var/backups/daybook}
            - {name: run, mountPath: /run/daybook-serve}
      volumes:
        - {name: run, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
    - metadata:
        name: backups
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
