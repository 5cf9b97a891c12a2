// Package client is the Go client of FastQueue's HTTP API.
//
//	c, err := client.New(client.Config{URLs: []string{"http://127.0.0.1:9080"}, APIKey: key})
//	sent, err := c.Send(ctx, "orders", client.Message{Body: "hello"})
//	err = c.Work(ctx, "orders", client.WorkerOptions{Concurrency: 4}, func(ctx context.Context, d client.Delivery) error {
//		return handle(ctx, d.Body) // nil deletes the message, an error returns it
//	})
//
// # Nodes
//
// A Client begins with a random node and stays with it until that node fails. If a node is
// overloaded, the Client waits and tries it again, because requests to the other nodes would add to
// the load. It does not follow redirects, which would turn a send into a GET.
//
// # The stream
//
// A request costs far more than a message. So Send, Delete, Return, ChangeVisibility and Work share
// one WebSocket, which a Client opens when it is used for the second time. While there is none, as with
// some proxies, concurrent calls for one queue share HTTP requests. Config.Protocol
// can force either way, but Work always gets its jobs over the stream. A call never waits for a timer. It has its own result, and a call that is
// invalid or canceled does not affect the others.
//
// # Results and sets
//
// A job that is sent with Message.Keep stays after its end, and Wait returns its state and result. JSONJob
// and JSONResult do the same with types. A set counts jobs and sends a message after the last one (CreateSet).
//
// # Steps
//
// Step saves the value of a function in its job, so that the function does not run again. Delivery.Wait, WaitFor and
// Call free the worker until a time, a signal or the end of child jobs. Return the errors of all these, unless
// IsFailure says that the job can go on. WaitAny takes the first of several signals, Client.Stop lets a job clean
// up before it is cancelled, and Delivery.Restart lets it run forever. With OnRollback and Commit, the cluster
// undoes the steps of a job that is stopped or fails.
//
// # Keys and several queues
//
// Message.Key names a job, and Message.IfExists makes it unique or debounces it. WorkQueues runs the jobs of several
// queues in shared slots.
//
// # Many customers
//
// Jobs and Count search all queues, and QueueSettings.Labels makes that fast. ScheduleFor gives each
// customer a schedule, and Erase deletes a customer's jobs and schedules.
//
// # Retries and errors
//
// A Client retries a request only if this cannot repeat its effect: the request had no effect, or
// it is a read, a login, a delete or a send with an idempotency key. Every send has such a key by
// default. Requests for a message by its Key are the exception, because the key may name a newer message
// by then. On the stream, the cluster recognizes every repeated call. Config.RetryTimeout limits the retries.
//
// If no node can tell whether a request had an effect, the error is an *Error with the Outcome
// Unknown. It is safe to delete a message again, and CodeMessageNotFound then means that it has left
// the queue. To send a message again, use an IdempotencyKey of your own.
//
// # Traces and tests
//
// Config.Tracer records sends and jobs as spans. Package clienttest runs a job without a node, or starts a real one.
//
// # HTTPS
//
// Nodes on other machines have https URLs. If their certificates come from a private authority, put it
// into Config.TLS as RootCAs.
//
// # Credentials
//
// A Client uses an API key, a user name and password, or the tokens of an earlier login. With a
// password it logs in when necessary, and renews its tokens. With Config.APIKeyFile, it follows a
// key or token that changes, such as that of a Kubernetes service account.
//
// Package admin manages users and API keys, and also quotas, members and backups.
//
// A Client is safe for concurrent use and keeps its connections open.
package client

// For contributors: internal/stream has the WebSocket, and internal/worker decides when jobs run.
// stream*.go and work*.go connect them to the types of the API, and work_step*.go has the steps.
// exchange.go sends a request and retries it, and app_hook.go has what package app needs beyond the public API.
// internal/joboutput buffers the live output of work_live_output.go, and output.go reads it.
// internal/dial opens connections without waiting for a dead machine.
// internal/cronzone refuses a cron expression whose zone contradicts an explicit UTC.
// Package clienttest runs a job through internal/dryrun, and package admin sends its requests through internal/apicall.
// sdk/README.md maps the worker's files to those of the other libraries.
