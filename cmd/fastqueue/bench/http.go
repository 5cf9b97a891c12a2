package bench

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"

	"github.com/fastqueue/fastqueue/client"
)

// errRejected means a response other than success.
var errRejected = errors.New("rejected")

// httpCaller sends a request for each message, on a connection of its own.
type httpCaller struct {
	conn    *Conn
	path    string         // of the queue's messages
	login   *client.Client // renews the token
	token   string
	request []byte // the body under construction
}

func (c *httpCaller) send(ctx context.Context, body string) error {
	c.request = append(c.request[:0], `{"Action":"SendMessage","MessageBody":"`...)
	c.request = append(append(c.request, body...), `"}`...)
	_, err := c.post(ctx)
	return err
}

// receive receives up to one message.
func (c *httpCaller) receive(ctx context.Context) ([]client.Delivery, error) {
	c.request = append(c.request[:0], `{"Action":"ReceiveMessage"}`...)
	response, err := c.post(ctx)
	if err != nil {
		return nil, err
	}
	var r struct {
		Messages []client.Delivery `json:"Messages"`
	}
	if err := json.Unmarshal(response, &r); err != nil {
		return nil, fmt.Errorf("response: %w", err)
	}
	return r.Messages, nil
}

func (c *httpCaller) delete(ctx context.Context, receiptHandle string) error {
	c.request = append(c.request[:0], `{"Action":"DeleteMessage","ReceiptHandle":"`...)
	c.request = append(append(c.request, receiptHandle...), `"}`...)
	_, err := c.post(ctx)
	return err
}

// post sends the request under construction and returns the body of a successful response. A
// rejected token is renewed once.
func (c *httpCaller) post(ctx context.Context) ([]byte, error) {
	for renewed := false; ; renewed = true {
		status, response, err := c.conn.Post(ctx, c.path, c.token, c.request)
		switch {
		case err != nil:
			return nil, err
		case status == http.StatusOK:
			return response, nil
		case status != http.StatusUnauthorized || renewed:
			return nil, fmt.Errorf("%w with status %d: %.200s", errRejected, status, response)
		}
		if c.token, err = c.login.Renew(ctx, c.token); err != nil {
			return nil, fmt.Errorf("new token: %w", err)
		}
	}
}
