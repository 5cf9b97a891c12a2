package main

import (
	"context"

	"github.com/fastqueue/fastqueue/client"
)

func (f fieldTest) runJobs(handler func(context.Context, client.Delivery) error) {
	f.Helper()
	f.check(f.api.Work(f.Context(), f.name, client.WorkerOptions{UntilEmpty: true, OnError: func(error) {}}, handler))
}
