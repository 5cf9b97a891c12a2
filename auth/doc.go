// Package auth answers the question "who is asking?".
//
// An Authenticator turns the credential of a request into a Caller, and a Caller sends commands and queries to the cluster.
// So the state machine always learns who sent them. It alone decides whether a user, a login or an API key still exists and
// what it may do. The Authenticator only keeps unknown clients away from the Raft log.
//
// identify.go reads tokens and API keys. login.go checks passwords and creates tokens. throttle.go limits wrong passwords for
// each client address, and hasher.go limits the CPU time for them. local.go tells requests of this machine from others.
// issuer.go checks the tokens of trusted issuers, with the keys from issuer_keys.go and the rules of issuer_rule.go.
// issuer_log.go tells admins why such a token or a login has failed.
// issuer_login.go logs people in with OpenID Connect. Only a cookie remembers a login in progress,
// so any node can finish it.
//
// The package knows nothing about queues and JSON, and of FastQueue it imports only fsm.
package auth
