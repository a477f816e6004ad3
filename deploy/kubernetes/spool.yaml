# An application with a spool (docs/guides/spool.md), and a sidecar relay that delivers the spooled jobs. This is a
# StatefulSet because their shared volume must outlive the pod. Replace `shop` with your application.
# Sidecar containers need Kubernetes 1.29 or later.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
  labels: {app: shop}
spec:
  replicas: 2
  serviceName: shop
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      # An init container with `restartPolicy: Always` is a sidecar. It starts before the application and stops after it.
      initContainers:
        - name: relay
          image: kathikon
          command: [kathikon, relay, --spool, /spool/jobs]
          restartPolicy: Always
          # The application starts only after the relay has created the spool directory.
          startupProbe:
            exec: {command: [test, -d, /spool/jobs]}
            periodSeconds: 1
            failureThreshold: 60
          env:
            - name: KATHIKON_NODES
              value: kathikon-0.kathikon:7600,kathikon-1.kathikon:7600,kathikon-2.kathikon:7600
          volumeMounts:
            - {name: spool, mountPath: /spool}
          resources:
            requests: {cpu: 20m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        - name: shop
          image: shop
          env:
            - name: KATHIKON_URL
              value: http://kathikon-0.kathikon:7680,http://kathikon-1.kathikon:7680,http://kathikon-2.kathikon:7680
            - name: KATHIKON_SPOOL
              value: /spool/jobs
          volumeMounts:
            - {name: spool, mountPath: /spool}
  volumeClaimTemplates:
    - metadata:
        name: spool
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
