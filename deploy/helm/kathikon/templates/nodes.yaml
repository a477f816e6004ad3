{{- $name := include "kathikon.name" . -}}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled -}}
{{- $selector := dict "matchLabels" (include "kathikon.nodeLabels" . | fromYaml) -}}
{{- $resources := dict "requests" (dict "cpu" .Values.cpu "memory" .Values.memory) "limits" (dict "memory" .Values.memory) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kathikon.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # Bootstrapping needs all pods at once. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector: {{ toJson $selector }}
  template:
    metadata:
      {{- include "kathikon.podMetadata" (list . "node" "kathikond") | nindent 6 }}
    spec:
      {{- include "kathikon.pod" . | nindent 6 }}
      # A shutdown can take twice the `grace` setting.
      terminationGracePeriodSeconds: {{ add 50 (div (dig "grace" 5000 (.Values.settings | default dict) | int) 500) }}
      affinity:
        podAntiAffinity:
          {{- $machine := dict "labelSelector" $selector "topologyKey" "kubernetes.io/hostname" }}
          {{- if eq .Values.spread.machines "preferred" }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {{ toJson $machine }}}
          {{- else }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $machine }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq .Values.spread.zones "required") }}
          labelSelector: {{ toJson $selector }}
      initContainers:
        - name: recovery
          {{- include "kathikon.container" . | nindent 10 }}
          command: [sh, /etc/kathikon/scripts/recover.sh]
          env:
            {{- include "kathikon.nodeEnv" . | nindent 12 }}
            - {name: BACKUP_REMOTE, value: {{ quote .Values.backup.remote }}}
            {{- include "kathikon.rcloneEnv" . | nindent 12 }}
          {{- with .Values.backup.rcloneSecret }}
          # The secret is optional, because a node must be able to start without it.
          envFrom:
            - secretRef: {name: {{ quote . }}, optional: true}
          {{- end }}
          resources: {{ toJson $resources }}
          volumeMounts:
            {{- include "kathikon.nodeMounts" . | nindent 12 }}
            - {name: recovery, mountPath: /etc/kathikon/recovery}
            {{- if .Values.backup.caSecret }}
            - {name: store, mountPath: /etc/kathikon/store}
            {{- end }}
      containers:
        - name: kathikond
          {{- include "kathikon.container" . | nindent 10 }}
          command: [sh, /etc/kathikon/scripts/node.sh]
          env:
            {{- include "kathikon.nodeEnv" . | nindent 12 }}
            # `kubectl exec POD -- kathikon` uses the local admin token, which works even if the secret's token does not.
            - {name: KATHIKON_TOKEN_FILE, value: /var/lib/kathikon/node/pass}
          ports:
            - {name: client, containerPort: 7600}
            - {name: peer, containerPort: 7700}
            - {name: http, containerPort: 7680}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            # These 10 seconds let the other nodes resolve a restarted pod's new address before the next pod stops. Some
            # Kubernetes versions ignore minReadySeconds for parallel pods (kubernetes issues 119234 and 112307).
            successThreshold: 6
            timeoutSeconds: 5
          # A node without a leader is not ready, but is alive and must not be killed.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          lifecycle:
            # The node keeps serving until the HTTP service has stopped sending new connections to it.
            preStop:
              exec: {command: [sleep, "3"]}
          resources: {{ toJson $resources }}
          volumeMounts:
            {{- include "kathikon.nodeMounts" . | nindent 12 }}
      volumes:
        - {name: scripts, configMap: {name: {{ $name }}-scripts}}
        - {name: recovery, configMap: {name: {{ $name }}-recovery, optional: true}}
        - {name: admin, secret: {secretName: {{ include "kathikon.adminSecret" . | quote }}}}
        {{- if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "kathikon.tlsSecret" . | quote }}}}
        {{- end }}
        {{- with .Values.backup.caSecret }}
        - {name: store, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}], optional: true}}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kathikon.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: {{ toJson $selector }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kathikon.metadata" (list . "-scripts") | nindent 2 }}
data:
  {{- (.Files.Glob "scripts/*.sh").AsConfig | nindent 2 }}
