apiVersion: v2
name: kathikon
description: A Kathikon cluster. Kathikon is a replicated job queue.
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
