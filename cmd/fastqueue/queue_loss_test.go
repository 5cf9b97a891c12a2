//go:build long

package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestCommandsDeleteNoWorkByAccident(t *testing.T) {
	f := fieldTest{t, startFieldNode(t), "later"}
	token, err := f.api.Token(t.Context())
	must(t, err)
	t.Setenv(cli.APIKeyVariable, token)
	f.out("send", "later", "reminder", "--create", "--delay", "72h")
	update := strings.Fields("queue update later --retention 1h")
	f.wantFailure(cli.ExitConflict, "--delete-up-to 1", update...)
	file := f.applying("queues: [{name: $, retention: 1h}]")
	f.wantFailure(cli.ExitConflict, "--delete-up-to 1", file...)
	f.out(append(update, "--delete-up-to", "1")...)
	f.out(file...)

	f.out("queue", "create", "shop.idle", "--tag", "fastqueue.app=shop")
	f.out("send", "charges", "x", "--create", "--key", "o-1", "--if-exists", "once")
	f.out("receive", "charges", "--delete")
	f.wantSaid(f.applying("queues: []", "--prune"), "it belongs to an App", "it holds once keys")
	f.wantFailure(cli.ExitConflict, "once keys", "queue", "delete", "charges", "--if-empty")
	f.out("queue", "delete", "charges", "--if-empty", "--force")
}
