package stream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/streamtest"
)

// fixedNode has what the validation of operations needs: a time and a key.
type fixedNode struct{ Node }

func (fixedNode) Now() time.Time { return time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC) }

func (fixedNode) Keys(context.Context) (*fsmpb.Keys, error) {
	return &fsmpb.Keys{ReceiptKey: make([]byte, 32)}, nil
}

func (n fixedNode) LeaderKeys(ctx context.Context) (*fsmpb.Keys, error) { return n.Keys(ctx) }

// FuzzFrame decodes frames and validates their operations. Each gets a clear error or becomes part of a command.
func FuzzFrame(f *testing.F) {
	for _, text := range streamtest.FramesOfTheDocument(f, "../../..") {
		f.Add([]byte(text))
	}
	fields := strings.NewReplacer("$T", `"Time":1`, "$Q", `"QueueName":"q"`)
	for _, test := range streamtest.BadFrames {
		f.Add([]byte(fields.Replace(test[0])))
	}
	for _, test := range streamtest.BadOperations[:len(streamtest.BadOperations)-1] {
		f.Add([]byte(fields.Replace(fmt.Sprintf(`{$T,%q:[{"Number":1,%s}]}`, test[0], test[1]))))
	}
	st := &stream{hub: NewHub(Options{Node: fixedNode{}, Auth: fixedNode{}, RealTime: fixedNode{}.Now}), ctx: f.Context()}
	f.Fuzz(func(t *testing.T, text []byte) {
		isClear := func(err error) {
			e, ok := errors.AsType[*errcode.Error](err)
			if !ok {
				t.Fatalf("an error without a code: %v", err)
			}
			if status, _, detail := apierror.Explain(e); status/100 != 4 || detail == "" || len(detail) > 1000 || !utf8.ValidString(shorten(detail, maxCloseReason)) {
				t.Fatalf("%d %q", status, detail)
			}
		}
		var in frame
		if err := in.decode(bytes.NewBuffer(bytes.Clone(text))); err != nil {
			isClear(err)
			return
		}
		if !json.Valid(text) || len(in.operations) > MaxFrameOperations {
			t.Fatal("the frame was accepted")
		}
		w := writes{st: st, frame: &in, deadline: time.Now().Add(time.Hour)}
		for _, o := range in.operations {
			if o.number < 1 || o.number > maxOperationNumber || (o.fields == nil) == (o.err == nil) {
				t.Fatalf("operation %+v", o)
			}
			switch fields := o.fields.(type) {
			case streamWrite:
				o.err = fields.encode(&w, &fsmpb.Operation{})
			case *subscribe:
				_, o.err = fields.subscription(st)
			}
			if o.err != nil {
				isClear(o.err)
			}
		}
	})
}
