package sqs

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// policy is the value of the attribute Policy. FastQueue stores it, but rights belong to users and API keys.
type policy struct {
	Version    string     `json:"Version,omitzero"`
	ID         string     `json:"Id,omitzero"`
	Statements statements `json:"Statement"`
}

// statements stay as they were written, because they can have any shape that IAM allows.
type statements []jsontext.Value

// UnmarshalJSONFrom implements json.UnmarshalerFrom. A single statement needs no list.
func (s *statements) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '{' {
		return json.UnmarshalDecode(d, (*[]jsontext.Value)(s))
	}
	*s = statements{nil}
	return json.UnmarshalDecode(d, &(*s)[0])
}

// hasLabel returns a function that reports whether a statement has a label.
func hasLabel(label string) func(jsontext.Value) bool {
	return func(statement jsontext.Value) bool {
		var s struct{ Sid string }
		return json.Unmarshal(statement, &s) == nil && s.Sid == label
	}
}

// permission is the statement that AddPermission writes.
type permission struct {
	ID        string         `json:"Sid"`
	Effect    string         `json:"Effect"`
	Principal map[string]any `json:"Principal"`
	Action    any            `json:"Action"`
	Resource  string         `json:"Resource"`
}

type addPermissionInput struct {
	queueInput
	Label    string   `json:"Label"`
	Accounts []string `json:"AWSAccountIds" flat:"AWSAccountId"`
	Actions  []string `json:"Actions" flat:"ActionName"`
}

func addPermission(ctx context.Context, c *call, in *addPermissionInput) (any, error) {
	switch {
	case in.Label == "":
		return nil, missingParameter("Label")
	case len(in.Accounts) == 0:
		return nil, missingParameter("AWSAccountIds")
	case len(in.Actions) == 0:
		return nil, missingParameter("Actions")
	}
	return nil, c.changePolicy(ctx, func(p *policy) error {
		if slices.ContainsFunc(p.Statements, hasLabel(in.Label)) {
			return invalidValue(in.Label, "Label", "Already exists.")
		}
		added, err := json.Marshal(permission{
			ID: in.Label, Effect: "Allow", Resource: c.arn(c.queue),
			Principal: map[string]any{"AWS": oneOrMore(in.Accounts, func(id string) string { return fmt.Sprintf("arn:aws:iam::%s:root", id) })},
			Action:    oneOrMore(in.Actions, func(name string) string { return "SQS:" + name }),
		})
		p.Statements = append(p.Statements, added)
		return err
	})
}

// oneOrMore returns a text for one value and a list for several, as policies have them.
func oneOrMore(values []string, format func(string) string) any {
	if len(values) == 1 {
		return format(values[0])
	}
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = format(v)
	}
	return out
}

type removePermissionInput struct {
	queueInput
	Label string `json:"Label"`
}

func removePermission(ctx context.Context, c *call, in *removePermissionInput) (any, error) {
	if in.Label == "" {
		return nil, missingParameter("Label")
	}
	return nil, c.changePolicy(ctx, func(p *policy) error {
		kept := slices.DeleteFunc(slices.Clone(p.Statements), hasLabel(in.Label))
		if len(kept) == len(p.Statements) {
			return invalidValue(in.Label, "Label", "can't find label.")
		}
		p.Statements = kept
		return nil
	})
}

func (c *call) changePolicy(ctx context.Context, change func(*policy) error) error {
	return c.applyAfterRead(ctx, func(settings *fsmpb.QueueSettings) (_ *fsmpb.UpdateQueue, err error) {
		p := &policy{Version: "2008-10-17", ID: c.arn(c.queue) + "/SQSDefaultPolicy"}
		if text := textOf(settings.GetSqsAttributes(), policyAttribute); text != "" {
			p = &policy{}
			if err := json.Unmarshal([]byte(text), p); err != nil {
				return nil, invalidParameter("The Policy of the queue cannot be changed by label: %v", err)
			}
		}
		if err := change(p); err != nil {
			return nil, err
		}
		value := []byte{}
		if len(p.Statements) > 0 {
			if value, err = json.Marshal(p); err != nil {
				return nil, fmt.Errorf("encode policy: %w", err)
			}
		}
		return &fsmpb.UpdateQueue{Name: c.queue, SqsAttributes: []*fsmpb.Tag{{Name: policyAttribute, Value: string(value)}}}, nil
	})
}
