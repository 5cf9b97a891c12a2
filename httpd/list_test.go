package httpd

import (
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// The test sends the largest bodies with as many elements as possible.
func TestMemoryOfLargeRequests(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	repeat := func(before, element, after string) string {
		return before + strings.Repeat(element+",", (wire.MaxBodyBytes-len(before+after))/(len(element)+1)-1) + element + after
	}
	var names strings.Builder
	names.WriteString(`{"Action":"SendMessage","MessageBody":"x"`)
	for i := 0; names.Len() < wire.MaxBodyBytes-10; i++ {
		fmt.Fprintf(&names, `,"%x":0`, i)
	}
	names.WriteString("}")
	const elements, fields = "must be an array of at most 1000 elements", "must have at most 40000 fields"
	for name, c := range map[string]struct{ body, detail string }{
		"messages":          {repeat(`{"Action":"SendMessageBatch","Entries":[`, `{}`, `]}`), elements},
		"deletes":           {repeat(`{"Action":"DeleteMessageBatch","Entries":[`, `{}`, `]}`), elements},
		"changes":           {repeat(`{"Action":"ChangeMessageVisibilityBatch","Entries":[`, `{}`, `]}`), elements},
		"receipt handles":   {repeat(`{"Action":"ReceiveMessage","DeleteReceiptHandles":[`, `""`, `]}`), elements},
		"system attributes": {repeat(`{"Action":"ReceiveMessage","SystemAttributeNames":[`, `""`, `]}`), "must be an array of at most 13 elements"},
		"unknown fields":    {names.String(), fields},
	} {
		t.Run(name, func(t *testing.T) {
			r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(c.body))
			r.Header.Set("Authorization", "Bearer "+a.token)
			w := httptest.NewRecorder()
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			a.server.Handler().ServeHTTP(w, r)
			runtime.ReadMemStats(&after)
			if w.Code != 400 || !strings.Contains(w.Body.String(), c.detail) {
				t.Errorf("%d %s", w.Code, w.Body)
			}
			if took := after.TotalAlloc - before.TotalAlloc; took > 4*wire.MaxBodyBytes {
				t.Errorf("%d MiB were allocated for a body of %d MiB", took>>20, len(c.body)>>20)
			}
		})
	}
}
