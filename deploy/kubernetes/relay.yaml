# Two outbox relays, which take turns creating jobs from committed PostgreSQL rows (docs/guides/outbox.md). The secret
# holds the variables for libpq: kubectl create secret generic kathikon-relay --from-literal=PGPASSWORD=...
# The relays connect to the Helm chart's cluster as the user `relay`, which you must add to the chart's values.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kathikon-relay
  labels: {app: kathikon-relay}
spec:
  replicas: 2
  selector:
    matchLabels: {app: kathikon-relay}
  template:
    metadata:
      labels: {app: kathikon-relay}
    spec:
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                labelSelector:
                  matchLabels: {app: kathikon-relay}
                topologyKey: kubernetes.io/hostname
      containers:
        - name: relay
          image: kathikon
          command: [kathikon, relay, --from, "postgresql://relay@db/app"]
          envFrom:
            - secretRef: {name: kathikon-relay}
          env:
            - name: KATHIKON_NODES
              value: kathikon-0.kathikon:7600,kathikon-1.kathikon:7600,kathikon-2.kathikon:7600
            - {name: KATHIKON_TLS_CA, value: /etc/kathikon/client/ca.crt}
            - {name: KATHIKON_TOKEN_FILE, value: /etc/kathikon/client/token}
          volumeMounts:
            - {name: kathikon, mountPath: /etc/kathikon/client}
          resources:
            requests: {cpu: 20m, memory: 16Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        - name: kathikon
          projected:
            sources:
              # Mount only ca.crt, because this secret also contains the nodes' private key.
              - secret: {name: kathikon-tls, items: [{key: ca.crt, path: ca.crt}]}
              - secret: {name: kathikon-user-relay, items: [{key: token, path: token}]}
