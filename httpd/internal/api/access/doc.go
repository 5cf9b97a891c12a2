// Package access has the handlers that manage who may use a cluster: users (user.go), their logins
// (login.go), API keys (api_key.go) and trusted issuers (issuer.go). right.go has the JSON of
// rights, and audit.go lists the audit trail.
//
// Package auth identifies the caller of a request, and the state machine decides what it may do.
package access
