package sqs

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// protocol is how a client writes requests and reads responses.
type protocol interface {
	action() string // name; empty: the request has none
	decode(into any) error
	readable(text string) string // as the client will read it in a response
	respond(c *call, output any) Response
	fail(c *call, err *Error) Response
}

// TargetHeader names the action of a JSON request.
const TargetHeader = "X-Amz-Target"

const (
	targetPrefix = "AmazonSQS."
	jsonType     = "application/x-amz-json-1.0"
)

// protocolOf finds out which protocol a client speaks.
func protocolOf(r *Request) protocol {
	if target := r.HTTP.Header.Get(TargetHeader); target != "" {
		name, _ := strings.CutPrefix(target, targetPrefix)
		return &jsonProtocol{r, name}
	}
	return newQueryProtocol(r)
}

// jsonProtocol is AWS JSON 1.0.
type jsonProtocol struct {
	r    *Request
	name string
}

func (p *jsonProtocol) action() string { return p.name }

func (p *jsonProtocol) decode(into any) error {
	body := p.r.Body
	if len(body) == 0 { // some clients send nothing instead of {}
		body = []byte("{}")
	}
	err := json.Unmarshal(body, into)
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	return &Error{Type: "SerializationException", Message: "The body is not a valid JSON object for this action: " + err.Error()}
}

func (p *jsonProtocol) readable(text string) string { return text }

func (p *jsonProtocol) respond(c *call, output any) Response {
	a := Response{Status: http.StatusOK, Header: map[string]string{"X-Amzn-Requestid": c.ID, "Content-Type": jsonType}}
	if output == nil {
		return a
	}
	var err error
	if a.Body, err = json.Marshal(output); err != nil {
		return p.fail(c, errorOf(fmt.Errorf("encode response: %w", err), c))
	}
	return a
}

func (p *jsonProtocol) fail(c *call, e *Error) Response {
	body, err := json.Marshal(struct {
		Type    string `json:"__type"`
		Message string `json:"message,omitempty"`
	}{e.namespace() + "#" + e.Type, e.Message})
	return Response{Status: e.status(), Body: body, Err: errors.Join(e, err), Header: map[string]string{
		"X-Amzn-Requestid":   c.ID,
		"Content-Type":       jsonType,
		"X-Amzn-Query-Error": e.code() + ";" + e.fault(),
	}}
}

// integer is an optional whole number. The query protocol and some clients send it as text.
type integer struct {
	given bool
	text  string
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (i *integer) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	if err != nil {
		return err
	}
	if raw.Kind() == 'n' {
		return nil
	}
	i.given, i.text = true, strings.Trim(string(raw), `"`)
	return nil
}

func (i *integer) setText(text string) { i.given, i.text = true, text }

// between returns the number if it is in a range, or otherwise if it is missing. reason says what is allowed, as SQS does.
func (i integer) between(parameter string, least, most, otherwise int64, reason string) (int64, error) {
	if !i.given {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(i.text, 10, 64)
	if err != nil || n < least || n > most {
		return 0, invalidValue(i.text, parameter, reason)
	}
	return n, nil
}
