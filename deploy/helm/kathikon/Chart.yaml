apiVersion: v2
name: kathikon
description: A Kathikon cluster. Kathikon is a replicated job queue.
type: application
version: 0.12.0-dev
appVersion: 0.12.0-dev
kubeVersion: ">=1.27.0-0"
