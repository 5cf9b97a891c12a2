//go:build !noadmin

package main

import (
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// adminOf returns what has the administrative methods of a client.
func adminOf(c *client.Client) *admin.Client { return admin.New(c) }
