apiVersion: v2
name: fastqueue
description: A replicated job queue
type: application
# scripts/version.sh writes both versions. appVersion is the default tag of the image.
version: 0.9.0
appVersion: v0.9.0
kubeVersion: ">=1.28.0-0"
keywords: [queue, jobs, sqs]
