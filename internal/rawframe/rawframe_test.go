package rawframe

import (
	"encoding/json"
	"testing"

	"github.com/coder/websocket"
)

func FuzzBodiesArrive(f *testing.F) {
	f.Add("", "")
	f.Add(`{"a":"\"}`, "\x00\xff")
	f.Fuzz(func(t *testing.T, first, second string) {
		var want []string
		w := &Writer[string]{}
		b := append(w.Begin(nil), `{"List":[{}`...)
		for _, body := range []string{first, second} {
			if body != "" {
				b, want = append(w.AppendRange(append(b, ",{"...), body), '}'), append(want, body)
			}
		}
		kind, frame := Message(w.End(append(b, "]}"...)))
		text, bodies, ok := Split(kind, frame)
		var decoded struct{ List []struct{ BodyRange Range } }
		if err := json.Unmarshal(text, &decoded); err != nil || !ok || (kind == websocket.MessageText) != (want == nil) {
			t.Fatalf("the %v frame %q cannot be read: %v", kind, frame, err)
		}
		for i, body := range want {
			if got, ok := bodies.Take(decoded.List[i+1].BodyRange); !ok || string(got) != body {
				t.Errorf("the body %q arrives as %q", body, got)
			}
		}
	})
}

func FuzzBodiesAreNoLargerThanTheirFrame(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x02{}abc"), uint32(0), uint32(3), uint32(0), uint32(3))
	f.Add([]byte("\xff\xff\xff\xff"), uint32(0), uint32(1<<32-1), uint32(2), uint32(1))
	f.Fuzz(func(t *testing.T, frame []byte, start1, end1, start2, end2 uint32) {
		text, bodies, _ := Split(websocket.MessageBinary, frame)
		first, _ := bodies.Take(Range{start1, end1})
		second, _ := bodies.Take(Range{start2, end2})
		if size := len(text) + len(first) + len(second); size > max(0, len(frame)-lengthBytes) {
			t.Errorf("a frame of %d bytes has parts with %d", len(frame), size)
		}
	})
}
