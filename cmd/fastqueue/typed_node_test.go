package main

import (
	"github.com/fastqueue/fastqueue/client"
)

func (f fieldTest) labels() {
	f.command("", "send", f.name, "job", "--create", "--group", "Acme Inc", "--key", "zoë", "--idempotency-key", "größe 7")
	if m, err := f.api.PeekOne(f.Context(), f.name, client.ByKey("zoë")); err != nil || m.Group != "Acme Inc" {
		f.Errorf("%+v, %v", m, err)
	}
}
