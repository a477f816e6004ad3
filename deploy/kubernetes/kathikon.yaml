# Three nodes on Kubernetes: kubectl apply -n NAMESPACE -f deploy/kubernetes/kathikon.yaml. As it stands no port is encrypted or
# asks who connects: the NetworkPolicy lets in what carries the label kathikon-client, and Prometheus with the label
# kathikon-monitoring, which could use the HTTP API as well; nothing else. With certificates from a secret (docs/operations/tls.md) set
# KATHIKON_TLS_CA, _CERT and _KEY in the place of KATHIKON_INSECURE.
#
# Five nodes: kubectl scale statefulset kathikon --replicas=5, and then, since members are added one by one,
#   kubectl exec kathikon-0 -- kathikon cluster add 4 kathikon-3.kathikon:7700
#   kubectl exec kathikon-0 -- kathikon cluster add 5 kathikon-4.kathikon:7700
apiVersion: v1
kind: Service
metadata:
  name: kathikon
  labels: {app: kathikon}
spec:
  clusterIP: None
  # The nodes found the cluster together, before any of them is ready.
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
  # Two of three are a majority: one may be away.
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
  # All at once: the first start needs all of them. Updates still go one by one.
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
          # The ordinal of the pod, from 0, makes the number of the node, from 1.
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
            # The names of the service; a pod knows its own. Another one of yours has to be added.
            - {name: KATHIKON_HTTP_HOSTS, value: "kathikon"}
            # With the snapshot that a node may take in beside it, this has to fit below the limit further down.
            - {name: KATHIKON_STATE_MAX, value: "768M"}
            - {name: KATHIKON_INSECURE, value: "yes"}
          ports:
            - {name: client, containerPort: 7600}
            - {name: peer, containerPort: 7700}
            - {name: http, containerPort: 7680}
          # It reads its log first, which takes a second for each few hundred MB.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 300
          # Ready: clients are served. Alive: its loop turns; a node without a leader is alive, and must not be killed.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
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
