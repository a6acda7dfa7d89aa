# Makes a new cluster on the volume of daybook-0, while no host runs: docs/guides/containers.md#restore.
# For another host, replace each daybook-0.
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
          args:
            - restore
            - $(SOURCE)
            - --data=/var/lib/daybook
            - --replace
            - --keep-tokens
            - --members=1=daybook-0.daybook-hosts.$(NAMESPACE).svc:7401
          env:
            # The host's own data. If that is lost too, its backups: /var/backups/daybook.
            - {name: SOURCE, value: /var/lib/daybook}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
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
