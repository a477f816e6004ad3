# Scales the Deployment in workers.yaml with the backlog of its queue (docs/operations/autoscaling.md). It needs KEDA
# 2.17 or later, and a Prometheus that scrapes the cluster. Set serverAddress, and the cluster and queue in the query.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: mailer
spec:
  scaleTargetRef: {name: mailer}
  minReplicaCount: 1
  maxReplicaCount: 20
  # If the query fails or returns nothing, the workers keep running.
  fallback: {failureThreshold: 3, replicas: 2, behavior: currentReplicasIfHigher}
  triggers:
    - type: prometheus
      metricType: AverageValue
      metadata:
        serverAddress: http://prometheus-operated.monitoring.svc:9090
        # The running jobs, plus the due jobs unless the queue is paused, as the leader reports them.
        query: >-
          sum(
            kathikon_jobs{kathikon_cluster="jobs/kathikon", queue="mail", state="executing"}
            + ignoring (state) kathikon_queue_due_jobs * (1 - kathikon_queue_paused)
            and ignoring (queue) kathikon_is_leader == 1
          )
        # Jobs per pod. With the worker's --concurrency, each job gets a slot. A higher value lets jobs wait.
        threshold: "4"
        # By default, KEDA would treat missing metrics as an empty queue, and remove the workers.
        ignoreNullValues: "false"
