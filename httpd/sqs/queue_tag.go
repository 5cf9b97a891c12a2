package sqs

import (
	"context"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// tagsOf validates tags and sorts them. SQS counts their characters. The state machine limits their number and their bytes.
func tagsOf(tags map[string]string) (out []*fsmpb.Tag, err error) {
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		if name == "" || utf8.RuneCountInString(name) > limits.MaxTagNameBytes {
			return nil, invalidParameter("Tag keys must be between 1 and %d characters in length.", limits.MaxTagNameBytes)
		}
		if utf8.RuneCountInString(tags[name]) > limits.MaxTagValueBytes {
			return nil, invalidParameter("Tag values must be between 0 and %d characters in length.", limits.MaxTagValueBytes)
		}
		out = append(out, &fsmpb.Tag{Name: name, Value: tags[name]})
	}
	return out, nil
}

type tagQueueInput struct {
	queueInput
	Tags map[string]string `json:"Tags" flat:"Tag,Key,Value"`
}

func tagQueue(ctx context.Context, c *call, in *tagQueueInput) (any, error) {
	if len(in.Tags) == 0 {
		return nil, missingParameter("Tags")
	}
	tags, err := tagsOf(in.Tags)
	if err != nil {
		return nil, err
	}
	return nil, c.apply(ctx, &fsmpb.UpdateQueue{Name: c.queue, Tags: tags})
}

type untagQueueInput struct {
	queueInput
	Keys []string `json:"TagKeys" flat:"TagKey"`
}

func untagQueue(ctx context.Context, c *call, in *untagQueueInput) (any, error) {
	if len(in.Keys) == 0 {
		return nil, invalidParameter("Tag keys can't be empty.")
	}
	return nil, c.apply(ctx, &fsmpb.UpdateQueue{Name: c.queue, RemoveTags: in.Keys})
}

type queueTagsOutput struct {
	Tags map[string]string `json:"Tags,omitempty" flat:"Tag,Key,Value"`
}

func listQueueTags(ctx context.Context, c *call, _ *queueInput) (any, error) {
	q, err := c.read(ctx, c.queue)
	if err != nil {
		return nil, err
	}
	out := queueTagsOutput{map[string]string{}}
	for _, t := range q.GetSettings().GetTags() {
		out.Tags[t.GetName()] = t.GetValue()
	}
	return out, nil
}
