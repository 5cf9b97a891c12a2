// Package apicall lets package admin send requests through a client.Client, without making that
// part of the public API. Both packages read their lists with Pages.
package apicall
