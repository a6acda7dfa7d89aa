# Makes a new cluster on daybook-0 if that still has a store, while no host runs: docs/guides/restore.md#in-containers.
# For another host, change DAYBOOK_HOST_NAME and both claims.
apiVersion: batch/v1
kind: Job
metadata:
  name: daybook-restore
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: localhost/daybook:latest
          imagePullPolicy: IfNotPresent
          args: [restore, $(SOURCE)]
          env:
            # The host's own data, its backups in /var/backups/daybook, or s3://BUCKET/daybook.
            - {name: SOURCE, value: /var/lib/daybook}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DAYBOOK_HOST_NAME
              value: daybook-0.daybook-hosts.$(NAMESPACE).svc
            - name: DAYBOOK_CLUSTER_HOSTS
              value: "daybook-0.daybook-hosts.$(NAMESPACE).svc,\
                daybook-1.daybook-hosts.$(NAMESPACE).svc,\
                daybook-2.daybook-hosts.$(NAMESPACE).svc"
            - name: DAYBOOK_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: daybook, key: secret}
          envFrom:
            - secretRef: {name: daybook-bucket, optional: true}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/daybook}
            - {name: backups, mountPath: /var/backups/daybook}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-daybook-0}
        - name: backups
          persistentVolumeClaim: {claimName: backups-daybook-0}
