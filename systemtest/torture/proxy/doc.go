// Package proxy is a TCP proxy that injects faults. It forwards clients to the API of a node, or other nodes to its cluster port.
//
//	client ---> Proxy ---requests---> node
//	       <--responses---
//
// Each direction has a Rule, and changes apply to open connections too. Bytes can be late or missing, but TCP's guarantees hold:
// after missing bytes, a connection delivers nothing more and is reset.
//
// A proxy affects all clients of a node, because it cannot tell who connects. Package netns can separate two nodes.
//
// The proxy counts all effects of a fault. A fault without a count had no effect.
package proxy
