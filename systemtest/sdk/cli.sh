#!/usr/bin/env bash
# Uses every SQS action with the AWS CLI. test.sh sets the environment.
set -euo pipefail

export AWS_MAX_ATTEMPTS=10
sqs() { aws --endpoint-url "$SQS_ENDPOINT" --output text sqs "$@"; }

receive() { sqs receive-message --queue-url "$url" --wait-time-seconds 20 --query 'Messages[0].ReceiptHandle'; }
prints() { # text, action with its arguments
  local output
  output=$(sqs "${@:2}" 2>&1) || true
  [[ $output == *"$1"* ]] || { echo "$2 printed '$output' instead of '$1'" >&2; return 1; }
}

url=$(sqs create-queue --queue-name "$QUEUE_PREFIX-jobs" --attributes VisibilityTimeout=40)
dead=$(sqs create-queue --queue-name "$QUEUE_PREFIX-dead")
sqs send-message --queue-url "$url" --message-body poison >/dev/null
touch "$KILL_LEADER"
prints "$url" list-queues --queue-name-prefix "$QUEUE_PREFIX"
prints NonExistentQueue get-queue-url --queue-name missing
sqs tag-queue --queue-url "$url" --tags stage=test,team=shop
sqs untag-queue --queue-url "$url" --tag-keys team
prints test list-queue-tags --queue-url "$url"
sqs add-permission --queue-url "$url" --label send --aws-account-ids 123456789012 --actions SendMessage
sqs remove-permission --queue-url "$url" --label send

arn=$(sqs get-queue-attributes --queue-url "$dead" --attribute-names All --query Attributes.QueueArn)
sqs set-queue-attributes --queue-url "$url" --attributes "RedrivePolicy='{\"deadLetterTargetArn\":\"$arn\",\"maxReceiveCount\":1}'"
prints "$url" list-dead-letter-source-queues --queue-url "$dead"
sqs change-message-visibility --queue-url "$url" --receipt-handle "$(receive)" --visibility-timeout 0
task=$(sqs start-message-move-task --source-arn "$arn")
sqs delete-message --queue-url "$url" --receipt-handle "$(receive)"
prints "$arn" list-message-move-tasks --source-arn "$arn"
sqs cancel-message-move-task --task-handle "$task" >/dev/null

prints SUCCESSFUL send-message-batch --queue-url "$url" --entries Id=1,MessageBody=job
handle=$(receive)
prints SUCCESSFUL change-message-visibility-batch --queue-url "$url" --entries "Id=1,ReceiptHandle=$handle,VisibilityTimeout=60"
prints SUCCESSFUL delete-message-batch --queue-url "$url" --entries "Id=1,ReceiptHandle=$handle"
sqs purge-queue --queue-url "$url"
sqs delete-queue --queue-url "$url"
echo "    AWS CLI passed"
