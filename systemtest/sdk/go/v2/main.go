// Command v2 uses every SQS action with the AWS SDK for Go, version 2. The SDK checks the MD5 sums.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

var (
	ctx    = context.Background()
	prefix = os.Getenv("QUEUE_PREFIX")
	client = sqs.NewFromConfig(must(config.LoadDefaultConfig(ctx, config.WithBaseEndpoint(os.Getenv("SQS_ENDPOINT")), config.WithRetryMaxAttempts(10))))
)

// must returns the output of an action.
func must[T any](out T, err error) T {
	if err != nil {
		panic(err)
	}
	return out
}

func check(ok bool, format string, args ...any) {
	if !ok {
		panic(fmt.Sprintf(format, args...))
	}
}

func main() {
	url := queues()
	messages(url)
	deadLetters(url)
	leaderDies()
	must(client.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: url}))
	fmt.Println("    AWS SDK for Go v2 passed")
}

func queues() *string {
	name := aws.String(prefix + "-jobs")
	url := must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: name, Attributes: map[string]string{"VisibilityTimeout": "40"}})).QueueUrl
	check(*must(client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: name})).QueueUrl == *url, "another URL")
	_, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String("missing")})
	missing := (*types.QueueDoesNotExist)(nil)
	check(errors.As(err, &missing), "a missing queue gives %v", err)
	check(len(must(client.ListQueues(ctx, &sqs.ListQueuesInput{QueueNamePrefix: name})).QueueUrls) == 1, "the queue is not listed")
	must(client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: url, Attributes: map[string]string{"VisibilityTimeout": "50"}}))
	attributes := must(client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: url, AttributeNames: []types.QueueAttributeName{"All"}})).Attributes
	check(attributes["VisibilityTimeout"] == "50", "attributes are %v", attributes)
	must(client.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: url, Tags: map[string]string{"a": "1", "b": "2"}}))
	must(client.UntagQueue(ctx, &sqs.UntagQueueInput{QueueUrl: url, TagKeys: []string{"a"}}))
	check(len(must(client.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: url})).Tags) == 1, "wrong tags")
	must(client.AddPermission(ctx, &sqs.AddPermissionInput{QueueUrl: url, Label: name, AWSAccountIds: []string{"123456789012"}, Actions: []string{"SendMessage"}}))
	must(client.RemovePermission(ctx, &sqs.RemovePermissionInput{QueueUrl: url, Label: name}))
	return url
}

func receive(url *string, most int32) []types.Message {
	return must(client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl: url, MaxNumberOfMessages: most, WaitTimeSeconds: 20, MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})).Messages
}

func messages(url *string) {
	sent := must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: aws.String("é <&>"), MessageAttributes: map[string]types.MessageAttributeValue{
		"text": {DataType: aws.String("String"), StringValue: aws.String("x")}, "bytes": {DataType: aws.String("Binary"), BinaryValue: []byte{0, 255}},
	}}))
	got := receive(url, 1)[0]
	check(*got.MessageId == *sent.MessageId && *got.Body == "é <&>" && len(got.MessageAttributes) == 2, "received %+v", got)
	must(client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: url, ReceiptHandle: got.ReceiptHandle, VisibilityTimeout: 60}))
	must(client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: got.ReceiptHandle}))

	var entries []types.SendMessageBatchRequestEntry
	for n := range 10 {
		entries = append(entries, types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(n)), MessageBody: aws.String("job")})
	}
	check(len(must(client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: url, Entries: entries})).Successful) == 10, "the batch failed")
	var changes []types.ChangeMessageVisibilityBatchRequestEntry
	var deletes []types.DeleteMessageBatchRequestEntry
	for n, m := range receive(url, 10) {
		id := aws.String(strconv.Itoa(n))
		changes = append(changes, types.ChangeMessageVisibilityBatchRequestEntry{Id: id, ReceiptHandle: m.ReceiptHandle, VisibilityTimeout: 60})
		deletes = append(deletes, types.DeleteMessageBatchRequestEntry{Id: id, ReceiptHandle: m.ReceiptHandle})
	}
	check(len(must(client.ChangeMessageVisibilityBatch(ctx, &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: url, Entries: changes})).Successful) == 10, "not all changed")
	check(len(must(client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: url, Entries: deletes})).Successful) == 10, "not all deleted")
	must(client.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: url}))
}

func deadLetters(url *string) {
	dead := must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String(prefix + "-dead")})).QueueUrl
	arn := must(client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: dead, AttributeNames: []types.QueueAttributeName{"QueueArn"}})).Attributes["QueueArn"]
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arn)
	must(client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: url, Attributes: map[string]string{"RedrivePolicy": policy}}))
	check(len(must(client.ListDeadLetterSourceQueues(ctx, &sqs.ListDeadLetterSourceQueuesInput{QueueUrl: dead})).QueueUrls) == 1, "no source queue")
	sent := must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: aws.String("poison")}))
	must(client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: url, ReceiptHandle: receive(url, 1)[0].ReceiptHandle}))
	task := must(client.StartMessageMoveTask(ctx, &sqs.StartMessageMoveTaskInput{SourceArn: &arn})).TaskHandle
	check(*receive(url, 1)[0].MessageId == *sent.MessageId, "another message came back")
	check(len(must(client.ListMessageMoveTasks(ctx, &sqs.ListMessageMoveTasksInput{SourceArn: &arn})).Results) == 1, "no task")
	must(client.CancelMessageMoveTask(ctx, &sqs.CancelMessageMoveTaskInput{TaskHandle: task}))
	must(client.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: dead}))
}

// leaderDies sends to a FIFO queue while the leader dies. The SDK retries, and no message is lost, doubled or out of order.
func leaderDies() {
	url := must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String(prefix + ".fifo"), Attributes: map[string]string{"FifoQueue": "true"}})).QueueUrl
	for n := range 300 {
		if n == 100 {
			check(os.WriteFile(os.Getenv("KILL_LEADER"), nil, 0o600) == nil, "cannot ask for the failure")
		}
		text := aws.String(strconv.Itoa(n))
		must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: text, MessageGroupId: aws.String("g"), MessageDeduplicationId: text}))
	}
	for n := 0; n < 300; {
		for _, m := range receive(url, 10) {
			check(*m.Body == strconv.Itoa(n), "received %s, want %d", *m.Body, n)
			must(client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: m.ReceiptHandle}))
			n++
		}
	}
	must(client.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: url}))
}
