package client_test

import (
	"errors"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// A malformed frame would end the stream, and with it the operations of all other calls.
func TestTextThatIsNotUTF8FailsOnlyItsCall(t *testing.T) {
	const bad = "a\xff"
	c, ctx := newProxied(t), t.Context()
	api := c.client(client.Config{Protocol: client.OnlyStream})
	send := func(queue string, m client.Message, options ...client.SendOption) error {
		m.Body += "x"
		return errorOf(api.Send(ctx, queue, m, options...))
	}
	check(send("orders", client.Message{}))
	handle := checked(api.Receive(ctx, "orders", client.ReceiveOptions{}))[0].ReceiptHandle
	attributes := func(name, value string) client.Message {
		return client.Message{Attributes: map[string]client.Attribute{name: client.StringAttribute(value)}}
	}
	badKey := send("orders", client.Message{}, client.IdempotencyKey(bad))
	if e, ok := errors.AsType[*client.Error](badKey); !ok || e.Code != client.CodeInvalid {
		t.Errorf("idempotency key: got %v, want the error that a node returns over HTTP", badKey)
	}
	for field, err := range map[string]error{
		"idempotency key": badKey,
		"queue":           send(bad, client.Message{}),
		"body":            send("orders", client.Message{Body: bad}),
		"group":           send("orders", client.Message{Group: bad}),
		"key":             send("orders", client.Message{Key: bad}),
		"set":             send("orders", client.Message{Set: bad}),
		"IfExists":        send("orders", client.Message{Key: "k", IfExists: bad}),
		"attribute name":  send("orders", attributes(bad, "x")),
		"attribute value": send("orders", attributes("x", bad)),
		"handle":          api.Delete(ctx, "orders", bad),
		"result":          api.DeleteWithResult(ctx, "orders", handle, bad),
		"follow-up":       api.Delete(ctx, "orders", handle, client.FollowUp{Queue: bad, Message: client.Message{Body: "x"}}),
		"progress":        api.ReportProgress(ctx, "orders", handle, 0, bad),
		"return":          errorOf(api.Return(ctx, "orders", client.ByReceipt(handle), client.ReturnOptions{Queue: bad})),
		"wait":            errorOf(api.Wait(ctx, "orders", client.ByKey(bad), client.WaitOptions{})),
	} {
		if err == nil || client.OutcomeOf(err) != client.NotApplied {
			t.Errorf("%s: got %v", field, err)
		}
	}
	if check(send("orders", client.Message{})); c.streams.Load() != 1 {
		t.Errorf("the client has needed %d streams", c.streams.Load())
	}
}
