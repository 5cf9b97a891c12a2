//go:build noadmin

package main

import "github.com/fastqueue/fastqueue/client"

// adminOf returns the client itself. buildBase chooses this file for a base without the package
// client/admin, whose Client has the administrative methods.
func adminOf(c *client.Client) *client.Client { return c }
