// Package port runs the server of net/http on a port that anybody can reach. It adds what net/http lacks:
//
//   - HTTP and HTTPS use the same port. The first byte of a connection tells which (tls.go).
//   - If all connections are in use, a new one closes the one that has waited longest for its client. Health checks
//     work even if no connection waits (pool.go).
//   - A connection that a handler has taken over for a WebSocket still counts, but is never closed for a new one.
//   - The memory for headers is limited (header.go).
//   - The connection ends after a request whose body length is ambiguous to proxies (header.go).
//   - After its last response, a connection discards further requests for a moment, so that no reset drops the response (conn.go).
//
// net/http parses the requests and writes the responses. The port does not offer HTTP/2.
package port
