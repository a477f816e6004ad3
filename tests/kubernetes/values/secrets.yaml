# All secrets exist already, as with Argo CD.
tls: {existingSecret: my-tls}
admin: {existingSecret: my-admin}
users:
  prometheus: {permissions: ["monitor:*"], existingSecret: my-prometheus}
monitoring: {serviceMonitor: true}
backup: {remote: ":s3,env_auth:bucket/path"}
