// Package api has what the handlers of the HTTP API share. The handlers are in the packages below it:
//
//	job        the Actions on messages, and tasks, sets, searches and erasures
//	queue      queues, their settings, groups and workers, and quotas and deployments
//	schedule   schedules and customer schedules
//	access     users, logins, API keys, trusted issuers and the audit trail
//	cluster    members, join tokens, backups and health checks
//
// Each of them has a type Handlers, whose fields are all that it uses of a node. httpd/routes.go
// gives each route one of its methods. A handler gets a Request whose caller is known and whose
// body has been read. It parses, validates and proposes, and returns a value or an error, which
// package httpd turns into a response.
//
// The types of the JSON are exported, because a test of httpd compares them with openapi.yaml.
package api
