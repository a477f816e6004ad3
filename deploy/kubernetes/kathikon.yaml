# A three-node cluster. Apply it with `kubectl apply -n NAMESPACE -f deploy/kubernetes/kathikon.yaml`. The ports use
# neither encryption nor authentication. The NetworkPolicy admits only pods labeled kathikon-client or
# kathikon-monitoring, and both can use the HTTP API. To enable TLS, mount certificates from a secret
# (docs/operations/tls.md), and set KATHIKON_TLS_CA, _CERT and _KEY instead of KATHIKON_INSECURE.
#
# To grow to five nodes, run `kubectl scale statefulset kathikon --replicas=5`, then add the members one at a time:
#   kubectl exec kathikon-0 -- kathikon cluster add 4 kathikon-3.kathikon:7700
#   kubectl exec kathikon-0 -- kathikon cluster add 5 kathikon-4.kathikon:7700
#
# To shrink to three nodes, remove the members BEFORE you scale down. A deleted pod remains a voter, and Kubernetes
# does not know that, so the next restart of a pod would stop the cluster:
#   kubectl exec kathikon-0 -- kathikon --yes cluster remove 5
#   kubectl exec kathikon-0 -- kathikon --yes cluster remove 4
#   kubectl scale statefulset kathikon --replicas=3
# Before an update or a drain, `kubectl exec kathikon-0 -- kathikon cluster wait --for 10s` checks all members.
apiVersion: v1
kind: Service
metadata:
  name: kathikon
  labels: {app: kathikon}
spec:
  clusterIP: None
  # The nodes must reach each other to bootstrap, before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: kathikon}
  ports:
    - {name: client, port: 7600}
    - {name: peer, port: 7700}
    - {name: http, port: 7680}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kathikon
spec:
  # A majority is two of three, so one node can be down.
  maxUnavailable: 1
  selector:
    matchLabels: {app: kathikon}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kathikon
spec:
  podSelector:
    matchLabels: {app: kathikon}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {kathikon-client: "yes"}
      ports:
        - {port: 7600}
        - {port: 7680}
    - from:
        - podSelector:
            matchLabels: {kathikon-monitoring: "yes"}
      ports:
        - {port: 7680}
    - from:
        - podSelector:
            matchLabels: {app: kathikon}
      ports:
        - {port: 7600}
        - {port: 7700}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kathikon
  labels: {app: kathikon}
spec:
  serviceName: kathikon
  replicas: 3
  # Bootstrapping needs all pods at once. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: kathikon}
  template:
    metadata:
      labels: {app: kathikon}
    spec:
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels: {app: kathikon}
              topologyKey: kubernetes.io/hostname
      containers:
        - name: kathikond
          image: kathikon
          # Pod ordinals start at 0, and node ids at 1.
          command: ["/bin/sh", "-c"]
          args:
            - >-
              export KATHIKON_NODE_ID=$((${HOSTNAME##*-} + 1));
              export KATHIKON_ADVERTISE_CLIENT=$HOSTNAME.kathikon:7600;
              if [ $KATHIKON_NODE_ID -gt 3 ]; then unset KATHIKON_MEMBERS; export KATHIKON_JOIN=yes; fi;
              exec /usr/sbin/kathikond
          env:
            - {name: KATHIKON_DATA, value: /var/lib/kathikon/node}
            - name: KATHIKON_MEMBERS
              value: 1=kathikon-0.kathikon:7700 2=kathikon-1.kathikon:7700 3=kathikon-2.kathikon:7700
            - {name: KATHIKON_LISTEN_CLIENT, value: "0.0.0.0:7600"}
            - {name: KATHIKON_LISTEN_PEER, value: "0.0.0.0:7700"}
            - {name: KATHIKON_LISTEN_HTTP, value: "0.0.0.0:7680"}
            # The service's name. A pod already accepts its own name. Add any other names that clients use.
            - {name: KATHIKON_HTTP_HOSTS, value: "kathikon"}
            # Keep this below half of the memory limit, because snapshots, buffers and connections need memory too.
            - {name: KATHIKON_STATE_MAX, value: "768M"}
            # To replace a lost volume, delete its claim and its pod. The new pod then copies the data from the others.
            - {name: KATHIKON_AUTO_REJOIN, value: "yes"}
            - {name: KATHIKON_INSECURE, value: "yes"}
          ports:
            - {name: client, containerPort: 7600}
            - {name: peer, containerPort: 7700}
            - {name: http, containerPort: 7680}
          # At startup, the node reads its log at a few hundred MB per second.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 300
          # A node without a leader is not ready, but is alive and must not be killed. Do not add ?spare=true here,
          # because all pods would then be unready whenever one of three is down.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kathikon}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
