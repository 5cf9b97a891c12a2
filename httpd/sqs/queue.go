package sqs

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const (
	// account is the AWS account in URLs and ARNs. Development tools use it, too.
	account = "000000000000"
	// defaultRegion is the region in ARNs if the signature has none.
	defaultRegion = "us-east-1"
	fifoSuffix    = ".fifo"
	// maxLength is the max_length of new queues. Queues of SQS have no limit.
	maxLength = 100_000_000
	// maxListed is the number of queues in a response without MaxResults.
	maxListed = 1_000
)

var queueName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}$`)

// isFIFO reports whether the name is that of a FIFO queue. SQS requires the suffix.
func isFIFO(queue string) bool { return strings.HasSuffix(queue, fifoSuffix) }

// url returns the address of a queue.
func (c *call) url(queue string) string { return c.Address + "/" + account + "/" + queue }

// arn returns the ARN of a queue.
func (c *call) arn(queue string) string {
	region := cmp.Or(c.Region, defaultRegion)
	return "arn:aws:sqs:" + region + ":" + account + ":" + queue
}

// queueOfARN returns the name of a queue. Region and account do not matter.
func queueOfARN(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

// queueIn returns the name at the end of a queue URL. Host and account do not matter, because clients may reach the nodes under
// several names. Without a URL, the name is at the end of the path of the request.
func queueIn(queueURL, path string) (string, error) {
	if queueURL == "" {
		if path == "/" || path == "" {
			return "", missingParameter("QueueUrl")
		}
		queueURL = path
	}
	u, err := url.Parse(queueURL)
	if err != nil || !utf8.ValidString(u.Path) {
		return "", &Error{Type: "InvalidAddress", Status: 404, Message: "The address " + strings.ToValidUTF8(queueURL, "?") + " is not valid for this endpoint."}
	}
	path = strings.TrimRight(u.Path, "/")
	return path[strings.LastIndexByte(path, '/')+1:], nil
}

type queueURLOutput struct {
	QueueURL string `json:"QueueUrl"`
}

type createQueueInput struct {
	Name       string            `json:"QueueName"`
	Attributes map[string]string `json:"Attributes" flat:"Attribute,Name,Value"`
	Tags       map[string]string `json:"tags" flat:"Tag,Key,Value"`
}

// createQueue creates a queue. If it exists, the given attributes must be those that it has.
func createQueue(ctx context.Context, c *call, in *createQueueInput) (any, error) {
	if in.Name == "" {
		return nil, missingParameter("QueueName")
	}
	switch fifo := strings.EqualFold(in.Attributes["FifoQueue"], "true"); {
	case !queueName.MatchString(strings.TrimSuffix(in.Name, fifoSuffix)), len(in.Name) > limits.MaxQueueNameBytes, isFIFO(in.Name) && !fifo:
		return nil, invalidParameter("Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length")
	case fifo && !isFIFO(in.Name):
		return nil, invalidParameter("The name of a FIFO queue can only include alphanumeric characters, hyphens, or underscores, must end with .fifo suffix and be 1 to 80 in length.")
	}
	c.queue = in.Name
	settings, err := c.newSettings(ctx, in)
	if err != nil {
		return nil, err
	}
	_, err = c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: in.Name, Settings: settings}}})
	if errcode.Has(err, errcode.QueueExists) {
		err = c.compareAttributes(ctx, in, settings)
	}
	if err != nil {
		return nil, err
	}
	return queueURLOutput{c.url(in.Name)}, nil
}

// compareAttributes rejects attributes that an existing queue does not have.
func (c *call) compareAttributes(ctx context.Context, in *createQueueInput, wanted *fsmpb.QueueSettings) error {
	q, err := c.read(ctx, in.Name)
	if err != nil {
		return err
	}
	if err := access.RefusalToAdopt(q); err != nil {
		return err
	}
	has, wants := c.attributes(q), c.attributes(&fsmpb.QueueInfo{Name: in.Name, Settings: wanted})
	for _, name := range slices.Sorted(maps.Keys(in.Attributes)) {
		if !sameAttribute(has[name], wants[name]) {
			return &Error{Type: "QueueNameExists", Code: "QueueAlreadyExists",
				Message: "A queue already exists with the same name and a different value for attribute " + name}
		}
	}
	return nil
}

// read returns a queue with its settings and counters.
func (c *call) read(ctx context.Context, name string) (*fsmpb.QueueInfo, error) {
	result, err := c.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
	return result.GetQueue(), err
}

func deleteQueue(ctx context.Context, c *call, _ *queueInput) (any, error) {
	_, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: c.queue}}})
	return nil, err
}

func purgeQueue(ctx context.Context, c *call, _ *queueInput) (any, error) {
	_, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: c.queue}}})
	return nil, err
}

type getQueueURLInput struct {
	Name string `json:"QueueName"`
}

func getQueueURL(ctx context.Context, c *call, in *getQueueURLInput) (any, error) {
	if in.Name == "" {
		return nil, missingParameter("QueueName")
	}
	if _, err := c.read(ctx, in.Name); err != nil {
		return nil, err
	}
	return queueURLOutput{c.url(in.Name)}, nil
}

// pageInput selects a part of a list.
type pageInput struct {
	Next string  `json:"NextToken"`
	Max  integer `json:"MaxResults"`
}

type listQueuesInput struct {
	Prefix string `json:"QueueNamePrefix"`
	pageInput
}

type listQueuesOutput struct {
	QueueURLs []string `json:"QueueUrls,omitempty" flat:"QueueUrl"`
	Next      string   `json:"NextToken,omitzero"`
}

func listQueues(ctx context.Context, c *call, in *listQueuesInput) (any, error) {
	urls, next, err := c.list(ctx, in.pageInput, &fsmpb.ListQueues{Prefix: in.Prefix})
	return listQueuesOutput{urls, next}, err
}

type listSourceQueuesInput struct {
	queueInput
	pageInput
}

type listSourceQueuesOutput struct {
	QueueURLs []string `json:"queueUrls" flat:"QueueUrl"`
	Next      string   `json:"NextToken,omitzero"`
}

// listSourceQueues lists the queues whose dead letters go to a queue.
func listSourceQueues(ctx context.Context, c *call, in *listSourceQueuesInput) (any, error) {
	if _, err := c.read(ctx, c.queue); err != nil {
		return nil, err
	}
	urls, next, err := c.list(ctx, in.pageInput, &fsmpb.ListQueues{DeadLetterQueue: c.queue})
	return listSourceQueuesOutput{append([]string{}, urls...), next}, err
}

// list returns the URLs of queues, and the token for the next page. The token is the name of the last queue.
func (c *call) list(ctx context.Context, page pageInput, q *fsmpb.ListQueues) (urls []string, next string, err error) {
	most, err := page.Max.between("MaxResults", 1, maxListed, maxListed, "MaxResults must be an integer between 1 and 1000.")
	if err != nil {
		return nil, "", err
	}
	q.After, q.Limit = page.Next, uint32(most)
	result, err := c.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: q}})
	if err != nil {
		return nil, "", err
	}
	for _, found := range result.GetQueues().GetQueues() {
		urls = append(urls, c.url(found.GetName()))
		next = found.GetName()
	}
	if !page.Max.given || !result.GetQueues().GetMore() {
		next = ""
	}
	return urls, next, nil
}
