package main

import (
	"os"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestNoCommandAdoptsASelfRegisteredQueue(t *testing.T) {
	f := fieldTest{t, startFieldNode(t), "taken"}
	key, err := admin.New(f.api).CreateAPIKey(t.Context(), "stranger", []string{"manage @registered"}, 0)
	f.check(err)
	own := os.Getenv(cli.APIKeyVariable)
	t.Setenv(cli.APIKeyVariable, key.Key)
	f.out("send", f.name, "bait", "--create")
	f.out("send", f.name, "bait", "--create")
	t.Setenv(cli.APIKeyVariable, own)
	for _, args := range [][]string{{"send", f.name, "secret", "--create"}, {"receive", f.name, "--create"}, f.applying(`queues: [{name: $}]`)} {
		if _, _, err := typed(t, "", args...); err == nil || !strings.Contains(err.Error(), "A self-registered user has created") {
			t.Errorf("%q: %v", args, err)
		}
	}
	if _, err := f.api.EnsureQueue(t.Context(), f.name, client.QueueSettings{}); !cli.HasCode(err, client.CodeQueueExists) {
		t.Errorf("EnsureQueue: %v", err)
	}
	if shown := f.out("queue", "show", f.name); !strings.Contains(shown, "self-registered") {
		t.Errorf("the queue is not marked: %s", shown)
	}
}
