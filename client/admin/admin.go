package admin

import (
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// Client manages a cluster. It is safe for concurrent use.
type Client struct {
	sender apicall.Sender
}

// New returns a Client that sends its requests through c. It has no connections or state of its
// own, so it is cheap to create and needs no Close.
func New(c *client.Client) *Client {
	return &Client{sender: apicall.SenderOf(c)}
}
