// Package rights parses and compares the rights of users and API keys, such as "receive orders-*".
//
// It needs no state, so every layer can use it. Package access decides which rights a caller has now.
package rights
