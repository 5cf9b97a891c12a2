package main

import (
	"context"
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestEveryFieldArrives fills each field of a message and of a queue by reflection, sends them to a real node in every way
// that the client and the commands have, and reads them again. It fails where a new field was forgotten.
func TestEveryFieldArrives(t *testing.T) {
	n := startFieldNode(t)
	for name, follow := range map[string]func(fieldTest){
		"stored message":   fieldTest.storedMessage,
		"send":             fieldTest.send,
		"batch":            fieldTest.batch,
		"receive":          fieldTest.receive,
		"idempotency":      fieldTest.idempotency,
		"follow-up":        fieldTest.followUp,
		"schedule":         fieldTest.schedule,
		"send command":     fieldTest.sendCommand,
		"schedule command": fieldTest.scheduleCommand,
		"set command":      fieldTest.setCommand,
		"queue":            fieldTest.queueSettings,
		"queue command":    fieldTest.queueCommand,
		"queue show":       fieldTest.queueShow,
		"apply queue":      fieldTest.applyQueue,
		"apply schedule":   fieldTest.applySchedule,
	} {
		t.Run(name, func(t *testing.T) { follow(fieldTest{t, n, strings.ReplaceAll(name, " ", "-")}) })
	}
}

// fieldNode is a node in the process of the test.
type fieldNode struct {
	daemon *node.Daemon
	api    *client.Client
}

// fieldTest follows the fields along one way.
type fieldTest struct {
	*testing.T
	fieldNode
	name string // of its queue and its schedule
}

func startFieldNode(t *testing.T) fieldNode {
	if testing.Short() {
		t.Skip("runs a node")
	}
	const password = "the password of this test"
	f := fieldTest{T: t}
	fixture.WithoutCredentials(t)
	t.Setenv(cli.AdminVariable, password)
	httpAddr, err := nodes.FreeAddress()
	f.check(err)
	clusterAddr, err := nodes.FreeAddress()
	f.check(err)
	var o node.Options
	var flags pflag.FlagSet
	o.AddFlags(&flags)
	f.check(flags.Parse([]string{"--data-dir", t.TempDir(), "--http-addr", httpAddr, "--cluster-addr", clusterAddr,
		"--node-name", "n1", "--log-level", "error", "--disk-reserve", "1MiB"}))
	f.check(o.Complete())
	d, err := node.Open(t.Context(), o)
	f.check(err)
	t.Cleanup(func() { f.check(d.Close(context.Background())) })
	f.check(d.Start(t.Context()))
	f.check(d.Node.WaitVoter(t.Context()))

	api, err := client.New(client.Config{URLs: []string{o.APIURL()}, Username: cli.AdminName, Password: password, APIDefaults: true})
	f.check(err)
	t.Cleanup(func() { api.Close() })
	key, err := admin.New(api).CreateAPIKey(t.Context(), "commands", []string{"manage *"}, 0)
	f.check(err)
	t.Setenv(cli.APIKeyVariable, key.Key)
	t.Setenv(cli.VariableName("url"), o.APIURL())
	_, err = api.CreateQueue(t.Context(), "sets", client.QueueSettings{})
	f.check(err)
	for _, name := range []string{"Set-1", "Set-2"} { // see fieldTest.message
		f.done(api.CreateSet(t.Context(), name, client.SetSettings{Queue: "sets"}))
	}
	return fieldNode{d, api}
}

func (f fieldTest) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// done is check for calls whose result does not matter.
func (f fieldTest) done(_ any, err error) {
	f.Helper()
	f.check(err)
}

// command runs a command of the program.
func (f fieldTest) command(stdin string, args ...string) {
	f.Helper()
	var output strings.Builder
	root := newRootCommand()
	root.SetArgs(args)
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&output)
	root.SetErr(&output)
	if err := root.ExecuteContext(f.Context()); err != nil {
		f.Fatalf("%q: %v\n%s", args, err, &output)
	}
}

// apply applies a file with these sections.
func (f fieldTest) apply(sections map[string][]any) {
	f.Helper()
	file, err := json.Marshal(sections)
	f.check(err)
	f.command(string(file), "apply", "-f", "-")
}

// stored reads the state of the node, without the API.
func (f fieldTest) stored(q *fsmpb.Query) *fsmpb.QueryResult {
	f.Helper()
	q.Principal = &fsmpb.Principal{User: 1, Version: 1, Name: cli.AdminName}
	result, err := f.daemon.Node.Read(f.Context(), q)
	f.check(err)
	return result
}

// wantFilled finds fields of the state machine that the client or the API cannot set.
func (f fieldTest) wantFilled(m proto.Message, except ...protoreflect.Name) {
	f.Helper()
	fields := m.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if !m.ProtoReflect().Has(fields.Get(i)) && fields.Get(i).Name() != "trace_header" && !slices.Contains(except, fields.Get(i).Name()) { // only the SQS API sets the header
			f.Errorf("%s is empty, although the client has set all its fields", fields.Get(i).FullName())
		}
	}
}
