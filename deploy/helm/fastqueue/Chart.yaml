apiVersion: v2
name: fastqueue
description: A replicated job queue
type: application
# A release sets the version, and appVersion, which is the default tag of the image.
version: 0.0.0
kubeVersion: ">=1.28.0-0"
keywords: [queue, jobs, sqs]
