package httpd

import (
	"strings"
	"testing"
)

func TestHistory(t *testing.T) {
	a := newStateAPI(t)
	for _, queue := range []string{"q", "secret"} {
		a.must("POST", "/v1/queues", `{"name":"`+queue+`","max_attempts":1}`)
		for range 3 {
			a.must("POST", "/v1/queue/"+queue, `{"Action":"SendMessage","MessageBody":"x"}`)
		}
	}
	for _, end := range []string{`"DeleteMessage"`, `"ReturnMessage","Error":"e"`} {
		received := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","Worker":"host/1@v1.2.3"}`).fields["Messages"].([]any)[0].(map[string]any)
		a.must("POST", "/v1/queue/q", `{"Action":`+end+`,"ReceiptHandle":"`+received["ReceiptHandle"].(string)+`"}`)
	}
	shows := func(path, want string) {
		t.Helper()
		if got := a.do("GET", path, "").body; !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	const ofQ = `"ready":1,"leased":0,"dead":1,"sent":3,"deleted":1,"failed":1,"died":1`
	shows("/v1/history?queue=q", ofQ)
	shows("/v1/history", `"ready":4,"leased":0,"dead":1,"sent":6`)
	shows("/v1/history?queue=q", `"releases":[{"name":"v1.2.3","time":"`)
	shows("/v1/history?queue=missing", "queue_not_found")
	a.token = a.must("POST", "/v1/auth/api-keys", `{"name":"k","can":["look q"]}`).text("key")
	shows("/v1/history", ofQ)
	shows("/v1/history?queue=secret", "forbidden")
}
