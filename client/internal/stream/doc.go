// Package stream keeps the WebSocket of a client (sdk/stream.md).
//
// A Session numbers the writes, so that the cluster recognizes a repeated one, and replaces a Link
// that breaks or is silent. It takes fields that are already JSON, and hands out frames with jobs
// unparsed. Its caller has the credentials, and decides which errors deserve another attempt.
package stream
