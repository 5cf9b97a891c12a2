package httpd

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/coder/websocket"
)

// dialRaw opens a stream that can have binary frames.
func (r *rig) dialRaw() *peer {
	header := http.Header{"Authorization": {"Bearer " + r.token}, "Fastqueue-Features": {"tries, raw-bodies"}}
	return r.dialWith("http", rand.Text(), &websocket.DialOptions{HTTPHeader: header})
}

// sendRaw writes a binary frame with one send for each of some fields.
func (p *peer) sendRaw(bodies string, fields ...string) {
	p.t.Helper()
	var sends []string
	for i, f := range fields {
		sends = append(sends, fmt.Sprintf(`{"Number":%d,"QueueName":%q,%s}`, i+1, p.queue, f))
	}
	text := fmt.Sprintf(`{"Time":%d,"SendMessage":[%s]}`, p.time, strings.Join(sends, ","))
	frame := append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text+bodies...)
	noError(p.t, p.ws.Write(p.t.Context(), websocket.MessageBinary, frame))
}

func (r *rig) rawBodies() {
	large := strings.Repeat("{\"é\":\"\\\n\x00\"}", 40)
	want := []string{large, "escaped", "small", large + "!"}
	p := r.dialRaw()
	p.sendRaw(large+"small"+large+"!",
		fmt.Sprintf(`"BodyRange":[0,%d]`, len(large)), `"MessageBody":"escaped"`,
		fmt.Sprintf(`"Priority":0, "BodyRange":[%d,%d]`, len(large), len(large)+5), // the slow parser reads this one
		fmt.Sprintf(`"BodyRange":[%d,%d]`, len(large)+5, 2*len(large)+6))
	for i := range want {
		p.expect(i+1, "")
	}
	for _, worker := range []*peer{r.dialRaw(), r.dial()} {
		worker.send(`{"Subscribe":[{"Number":1,$Q,"Slots":4,"VisibilityTimeout":1}]}`)
		kind, frame, err := worker.ws.Read(r.t.Context())
		noError(r.t, err)
		noError(r.t, worker.ws.CloseNow())
		var bodies []byte
		if kind == websocket.MessageBinary {
			end := 4 + binary.BigEndian.Uint32(frame)
			frame, bodies = frame[4:end], frame[end:]
		}
		var f struct {
			Messages []struct {
				Body      string
				BodyRange [2]int
			}
		}
		noError(r.t, json.Unmarshal(frame, &f))
		if len(f.Messages) != len(want) || worker.isRaw != (len(bodies) == 2*len(large)+1) {
			r.t.Fatalf("a worker gets %d bytes of raw bodies, and %s", len(bodies), frame)
		}
		for i, m := range f.Messages {
			if got := m.Body + string(bodies[m.BodyRange[0]:m.BodyRange[1]]); got != want[i] {
				r.t.Errorf("the body %d is %q, want %q", i, got, want[i])
			}
		}
	}
}

func (r *rig) invalidRawBodies() {
	p := r.dialRaw()
	p.sendRaw("abc\xffdef", `"BodyRange":[0,2]`, `"BodyRange":[1,3]`, `"BodyRange":[3,4]`, `"BodyRange":[4,8]`, `"BodyRange":[5,5]`,
		`"BodyRange":[4,5],"MessageBody":"x"`, `"BodyRange":[0,0]`, `"BodyRange":[-1,5]`, `"BodyRange":[5,4294967302]`, `"BodyRange":[5]`,
		`"BodyRange":[null,7]`, `"BodyRange":[5,6,7]`, `"BodyRange":"5"`, `"BodyRange":[5.0,7]`)
	const numbers = "two whole numbers"
	for i, detail := range []string{"", "earlier ranges", "UTF-8", "is [4,8], and the frame has 7 bytes", "at least 1 byte", "one of them", "MessageBody",
		numbers, numbers, numbers, numbers, numbers, numbers, ""} {
		if e := p.result(i + 1).Error; (e.Status == 400) != (detail != "") || !strings.Contains(e.Detail, detail) {
			r.t.Errorf("send %d gets %+v, want %q", i+1, e, detail)
		}
	}
	p.send(`{$T,"SendMessage":[{"Number":20,$Q,"BodyRange":[0,1]}]}`)
	p.expect(20, "invalid")
	for _, frame := range []string{"", "{}", "\x00\x00\x00\x03{}"} {
		p := r.dialRaw()
		noError(r.t, p.ws.Write(r.t.Context(), websocket.MessageBinary, []byte(frame)))
		p.expectClose(4400, "invalid: A binary frame must begin")
	}
}

// A proxy can split a frame into fragments, and then close the connection between two of them.
func (r *rig) unfinishedFrame() {
	var socket net.Conn
	dial := func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		socket, err = new(net.Dialer).DialContext(ctx, network, address)
		return socket, err
	}
	p := r.dialWith("http", rand.Text(), &websocket.DialOptions{
		HTTPHeader: http.Header{"Authorization": {"Bearer " + r.token}},
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: dial}},
	})
	text := fmt.Sprintf(`{"Time":%d,"SendMessage":[{"Number":1,"QueueName":%q,"MessageBody":"unfinished"}]}`, p.time, p.queue)
	const textWithoutEnd, maskedWithTwoLengthBytes = 0x01, 0x80 | 126
	head := binary.BigEndian.AppendUint16([]byte{textWithoutEnd, maskedWithTwoLengthBytes}, 200)
	_, err := socket.Write(fmt.Appendf(head, "\x00\x00\x00\x00%-200s", text))
	noError(r.t, err)
	noError(r.t, socket.(*net.TCPConn).CloseWrite())
	for p.read() == nil { // The node closes the connection.
	}

	other := r.dial()
	other.send(`{$T,"SendMessage":[{"Number":1,$Q,"MessageBody":"whole"}]}`)
	other.expect(1, "")
	other.send(`{"Subscribe":[{"Number":2,$Q,"Slots":4,"VisibilityTimeout":30}]}`)
	noError(r.t, other.read())
	if len(other.jobs) != 1 || !strings.Contains(string(other.last), `"Body":"whole"`) {
		r.t.Errorf("a worker gets %s", other.last)
	}
}
