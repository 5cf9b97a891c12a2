// Package access keeps users, logins, API keys, trusted issuers and the secrets of the cluster, and
// decides who has sent a command.
//
// The node checks the signature of an access token, or hashes an API key, and sends a principal with
// each command. Accounts then decides whether the credentials are still valid, and returns a Caller
// with its rights (caller.go).
//
//   - A login creates a family of refresh tokens. Each refresh creates the next generation and a new
//     access token. A logout or the reuse of an old generation revokes all of them (login.go).
//   - A new password revokes the logins of a user (user.go).
//   - API keys belong to nobody, and they cannot have the right admin (api_key.go). Those of early
//     releases have an owner (api_key_owner.go).
//   - A trusted issuer grants rights to the subjects of its tokens (issuer.go). Of their logins to the
//     console, only the logouts are stored (issuer_login.go).
//   - Self-registered users share only their own queues (self_registered.go).
//   - A join key lets a node join the cluster (join_key.go).
//
// Accounts is a part of the state of package fsm, and follows its rules of determinism. Only Raft's FSM
// goroutine uses it, and Hooks lists all that it needs of the rest (accounts.go). The functions
// without Accounts also serve queries and the layers above.
package access
