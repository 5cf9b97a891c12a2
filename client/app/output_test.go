package app_test

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func testInterruptedOutput(s scene) {
	a := s.app("long")
	job := app.Define[doc, doc](a, "job", options{Interruptible: true})
	job.Handle(func(ctx context.Context, d client.Delivery, in doc) (doc, error) {
		fmt.Fprint(d.Output(), "building: ")
		<-ctx.Done()
		fmt.Fprint(d.Output(), context.Cause(ctx))
		return in, client.GiveUp(ctx.Err())
	})
	must(a.Sync(s.ctx))
	ref := must(job.Send(s.ctx, doc{}))
	worked := make(chan error)
	go func() { worked <- a.Work(s.ctx, app.WorkOptions{UntilEmpty: true}) }()
	text := ""
	for chunk, err := range ref.Output(s.ctx, 0) {
		if text == "" {
			equal(s, ref.Stop(s.ctx, ""), nil)
		}
		text += must(chunk, err).Text
	}
	equal(s, <-worked, nil)
	equal(s, text, "building: "+client.ErrInterrupted.Error())
	equal(s, must(ref.Status(s.ctx)).State, client.Cancelled)
}
