// Command v1 uses every SQS action with the AWS SDK for Go, version 1, which many programs still have. The SDK checks the MD5 sums.
package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/aws/aws-sdk-go/aws"
	"github.com/aws/aws-sdk-go/aws/awserr"
	"github.com/aws/aws-sdk-go/aws/session"
	"github.com/aws/aws-sdk-go/service/sqs"
)

func must[T any](out T, err error) T {
	if err != nil {
		panic(err)
	}
	return out
}

func main() {
	client := sqs.New(session.Must(session.NewSession(&aws.Config{Endpoint: aws.String(os.Getenv("SQS_ENDPOINT")), MaxRetries: aws.Int(10)})))
	prefix := os.Getenv("QUEUE_PREFIX")
	_, err := client.GetQueueUrl(&sqs.GetQueueUrlInput{QueueName: aws.String("missing")})
	if e, ok := err.(awserr.Error); !ok || e.Code() != sqs.ErrCodeQueueDoesNotExist {
		panic(fmt.Sprintf("a missing queue gives %v", err))
	}
	otherActions(client, prefix)
	url := must(client.CreateQueue(&sqs.CreateQueueInput{QueueName: aws.String(prefix + ".fifo"), Attributes: map[string]*string{"FifoQueue": aws.String("true")}})).QueueUrl
	for n := range 300 {
		if n == 100 {
			if err := os.WriteFile(os.Getenv("KILL_LEADER"), nil, 0o600); err != nil {
				panic(err)
			}
		}
		text := aws.String(strconv.Itoa(n))
		must(client.SendMessage(&sqs.SendMessageInput{
			QueueUrl: url, MessageBody: text, MessageGroupId: aws.String("g"), MessageDeduplicationId: text,
			MessageAttributes: map[string]*sqs.MessageAttributeValue{"n": {DataType: aws.String("Number"), StringValue: text}},
		}))
	}
	for n := 0; n < 300; {
		for _, m := range must(client.ReceiveMessage(&sqs.ReceiveMessageInput{QueueUrl: url, MaxNumberOfMessages: aws.Int64(10), WaitTimeSeconds: aws.Int64(20)})).Messages {
			if *m.Body != strconv.Itoa(n) {
				panic(fmt.Sprintf("received %s, want %d", *m.Body, n))
			}
			must(client.DeleteMessage(&sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: m.ReceiptHandle}))
			n++
		}
	}
	must(client.DeleteQueue(&sqs.DeleteQueueInput{QueueUrl: url}))
	fmt.Println("    AWS SDK for Go v1 passed")
}

func one[T any](list []T) T {
	if len(list) != 1 {
		panic(fmt.Sprintf("got %v, want one item", list))
	}
	return list[0]
}

// otherActions lets a message die, moves it back and deletes it.
func otherActions(client *sqs.SQS, prefix string) {
	url := must(client.CreateQueue(&sqs.CreateQueueInput{QueueName: new(prefix + "-jobs")})).QueueUrl
	dead := must(client.CreateQueue(&sqs.CreateQueueInput{QueueName: new(prefix + "-dead")})).QueueUrl
	one(must(client.ListQueues(&sqs.ListQueuesInput{QueueNamePrefix: new(prefix + "-j")})).QueueUrls)
	must(client.TagQueue(&sqs.TagQueueInput{QueueUrl: url, Tags: map[string]*string{"a": new("1"), "b": new("2")}}))
	must(client.UntagQueue(&sqs.UntagQueueInput{QueueUrl: url, TagKeys: []*string{new("a")}}))
	one(slices.Collect(maps.Keys(must(client.ListQueueTags(&sqs.ListQueueTagsInput{QueueUrl: url})).Tags)))
	must(client.AddPermission(&sqs.AddPermissionInput{QueueUrl: url, Label: new("send"), AWSAccountIds: []*string{new("123456789012")}, Actions: []*string{new("SendMessage")}}))
	must(client.RemovePermission(&sqs.RemovePermissionInput{QueueUrl: url, Label: new("send")}))

	arn := must(client.GetQueueAttributes(&sqs.GetQueueAttributesInput{QueueUrl: dead, AttributeNames: []*string{new("All")}})).Attributes["QueueArn"]
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, *arn)
	must(client.SetQueueAttributes(&sqs.SetQueueAttributesInput{QueueUrl: url, Attributes: map[string]*string{"RedrivePolicy": &policy}}))
	one(must(client.ListDeadLetterSourceQueues(&sqs.ListDeadLetterSourceQueuesInput{QueueUrl: dead})).QueueUrls)

	id := new("1")
	receive := func() *string {
		return one(must(client.ReceiveMessage(&sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: aws.Int64(20)})).Messages).ReceiptHandle
	}
	one(must(client.SendMessageBatch(&sqs.SendMessageBatchInput{QueueUrl: url, Entries: []*sqs.SendMessageBatchRequestEntry{{Id: id, MessageBody: new("poison")}}})).Successful)
	must(client.ChangeMessageVisibility(&sqs.ChangeMessageVisibilityInput{QueueUrl: url, ReceiptHandle: receive(), VisibilityTimeout: aws.Int64(0)}))
	task := must(client.StartMessageMoveTask(&sqs.StartMessageMoveTaskInput{SourceArn: arn})).TaskHandle
	handle := receive()
	one(must(client.ListMessageMoveTasks(&sqs.ListMessageMoveTasksInput{SourceArn: arn})).Results)
	must(client.CancelMessageMoveTask(&sqs.CancelMessageMoveTaskInput{TaskHandle: task}))
	renewals := []*sqs.ChangeMessageVisibilityBatchRequestEntry{{Id: id, ReceiptHandle: handle, VisibilityTimeout: aws.Int64(60)}}
	one(must(client.ChangeMessageVisibilityBatch(&sqs.ChangeMessageVisibilityBatchInput{QueueUrl: url, Entries: renewals})).Successful)
	one(must(client.DeleteMessageBatch(&sqs.DeleteMessageBatchInput{QueueUrl: url, Entries: []*sqs.DeleteMessageBatchRequestEntry{{Id: id, ReceiptHandle: handle}}})).Successful)
	must(client.PurgeQueue(&sqs.PurgeQueueInput{QueueUrl: url}))
}
