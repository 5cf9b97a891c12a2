package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// joinPort opens a port that accepts joins with the keys of tokens.
func joinPort(t *testing.T, admit func(*clusterpb.JoinRequest) *clusterpb.JoinResponse, tokens ...string) *Port {
	t.Helper()
	var keys []*fsmpb.JoinKey
	for _, token := range tokens {
		keys = append(keys, must(JoinKey(token))(t))
	}
	return listen(t, Options{
		JoinKeys: func() []*fsmpb.JoinKey { return keys },
		Admit: func(_ context.Context, _ net.Addr, _ *fsmpb.JoinKey, req *clusterpb.JoinRequest) *clusterpb.JoinResponse {
			return admit(req)
		},
	})
}

func welcome(*clusterpb.JoinRequest) *clusterpb.JoinResponse {
	return &clusterpb.JoinResponse{ClusterId: testCluster}
}

func tokenKey(t *testing.T, token string) []byte {
	t.Helper()
	return must(JoinKey(token))(t).Key
}

func TestJoinWithCorrectToken(t *testing.T) {
	old, token := NewJoinToken(), NewJoinToken()
	var asked *clusterpb.JoinRequest
	p := joinPort(t, func(req *clusterpb.JoinRequest) *clusterpb.JoinResponse {
		asked = req
		return welcome(req)
	}, old, token)
	req := &clusterpb.JoinRequest{Member: &fsmpb.Member{Id: idOf("new")}}
	resp, err := listen(t, Options{}).Join(contextFor(t), p.Addr().String(), tokenKey(t, token), req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.ClusterId != testCluster {
		t.Errorf("the answer is %v", resp)
	}
	if !proto.Equal(asked, req) {
		t.Errorf("the member was asked %v, want %v", asked, req)
	}
}

func TestJoinWithWrongToken(t *testing.T) {
	p := joinPort(t, func(*clusterpb.JoinRequest) *clusterpb.JoinResponse {
		t.Error("a node with a wrong token was admitted")
		return nil
	}, NewJoinToken())
	_, err := listen(t, Options{}).Join(contextFor(t), p.Addr().String(), tokenKey(t, NewJoinToken()), &clusterpb.JoinRequest{})
	if !errors.Is(err, ErrWrongToken) {
		t.Errorf("joining with another token: %v", err)
	}
	if strings.Contains(err.Error(), testCluster) {
		t.Errorf("the refusal names the cluster: %v", err)
	}
}

func TestJoinRejectedByMember(t *testing.T) {
	token := NewJoinToken()
	p := joinPort(t, func(*clusterpb.JoinRequest) *clusterpb.JoinResponse {
		return &clusterpb.JoinResponse{Refusal: "the name n2 is taken"}
	}, token)
	_, err := listen(t, Options{}).Join(contextFor(t), p.Addr().String(), tokenKey(t, token), &clusterpb.JoinRequest{})
	var refused *RejectedError
	if !errors.As(err, &refused) || refused.Reason != "the name n2 is taken" {
		t.Errorf("a refused join: %v", err)
	}
}

func TestJoinThroughWrongAddresses(t *testing.T) {
	key := tokenKey(t, NewJoinToken())
	closed := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := listen(t, Options{}).Join(contextFor(t), closed.Addr().String(), key, &clusterpb.JoinRequest{}); !errors.Is(err, ErrUnreachable) {
		t.Errorf("joining through a closed port: %v", err)
	}
	web := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer closeQuietly(web)
	go func() {
		c, err := web.Accept()
		if err != nil {
			return
		}
		defer closeQuietly(c)
		if _, err := io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n"); err != nil {
			t.Error(err)
		}
	}()
	if _, err := listen(t, Options{}).Join(contextFor(t), web.Addr().String(), key, &clusterpb.JoinRequest{}); !errors.Is(err, ErrNotFastQueue) {
		t.Errorf("joining through a web server: %v", err)
	}
	if _, err := listen(t, Options{}).Join(contextFor(t), listen(t, Options{}).Addr().String(), key, &clusterpb.JoinRequest{}); err == nil || !strings.Contains(err.Error(), "does not accept joining nodes") {
		t.Errorf("joining through a node that does not serve join: %v", err)
	}
}

// A join token must not be enough to take the ID of a member.
func TestJoinWithForeignID(t *testing.T) {
	token := NewJoinToken()
	p := joinPort(t, func(*clusterpb.JoinRequest) *clusterpb.JoinResponse {
		t.Error("a node with the ID of another key was admitted")
		return nil
	}, token)
	req := &clusterpb.JoinRequest{Member: &fsmpb.Member{Id: idOf("a")}}
	_, err := listen(t, Options{}).Join(contextFor(t), p.Addr().String(), tokenKey(t, token), req)
	if _, refused := errors.AsType[*RejectedError](err); !refused {
		t.Errorf("a join with the ID of another node: %v", err)
	}
}

// TestJoinThroughManInTheMiddle forwards all messages between two TLS sessions. The proofs must not
// be valid.
func TestJoinThroughManInTheMiddle(t *testing.T) {
	token := NewJoinToken()
	p := joinPort(t, func(*clusterpb.JoinRequest) *clusterpb.JoinResponse {
		t.Error("a bridged join was admitted")
		return nil
	}, token)
	certificate := must(selfSigned(testKey("impostor")))(t)
	middle := must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}}))(t)
	defer closeQuietly(middle)
	go func() {
		in, err := middle.Accept()
		if err != nil {
			return
		}
		defer closeQuietly(in)
		out, err := tls.Dial("tcp", p.Addr().String(), &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate}})
		if err != nil {
			t.Error(err)
			return
		}
		go func() {
			if _, err := io.Copy(out, in); err != nil {
				closeQuietly(out)
			}
		}()
		if _, err := io.Copy(in, out); err != nil {
			closeQuietly(in)
		}
	}()
	_, err := listen(t, Options{}).Join(contextFor(t), middle.Addr().String(), tokenKey(t, token), &clusterpb.JoinRequest{})
	if !errors.Is(err, ErrWrongToken) {
		t.Errorf("a bridged join: %v", err)
	}
}

// TestJoinRejectsServerWithoutToken responds to a join with an error, with an acceptance without
// proof, and with the joiner's own proof.
func TestJoinRejectsServerWithoutToken(t *testing.T) {
	key := tokenKey(t, NewJoinToken())
	for name, forge := range map[string]func(proof []byte) *clusterpb.JoinResponse{
		"refusal":   func([]byte) *clusterpb.JoinResponse { return &clusterpb.JoinResponse{Refusal: "send me your password"} },
		"welcome":   func([]byte) *clusterpb.JoinResponse { return welcome(nil) },
		"reflected": func(proof []byte) *clusterpb.JoinResponse { return &clusterpb.JoinResponse{Proof: proof} },
	} {
		t.Run(name, func(t *testing.T) {
			certificate := must(selfSigned(testKey("impostor")))(t)
			l := must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}}))(t)
			defer closeQuietly(l)
			go impostor(t, l, forge)
			resp, err := listen(t, Options{}).Join(contextFor(t), l.Addr().String(), key, &clusterpb.JoinRequest{})
			if resp != nil || !errors.Is(err, ErrWrongToken) || strings.Contains(err.Error(), "password") {
				t.Errorf("an impostor was believed: %v, %v", resp, err)
			}
		})
	}
}

func impostor(t *testing.T, l net.Listener, forge func([]byte) *clusterpb.JoinResponse) {
	c, err := l.Accept()
	if err != nil {
		return
	}
	defer closeQuietly(c)
	if _, err := readPreamble(c); err != nil {
		t.Error(err)
		return
	}
	if err := writeAnswer(c, nil); err != nil {
		t.Error(err)
		return
	}
	raw, err := readMessage(c, maxJoinRequest)
	if err != nil {
		t.Error(err)
		return
	}
	req := &clusterpb.JoinRequest{}
	_, err = decodeJoin(raw, req, requestProof)
	if err != nil {
		t.Error(err)
		return
	}
	b, err := proto.Marshal(forge(req.Proof))
	if err != nil {
		t.Error(err)
		return
	}
	if err := writeMessage(c, b, maxJoinResponse); err != nil {
		t.Error(err)
	}
}

func TestJoinLimits(t *testing.T) {
	token := NewJoinToken()
	p := joinPort(t, welcome, token)
	hello := must(preamble{service: serviceJoin}.encode())(t)
	var silent *tls.Conn
	for range maxUnidentified + 1 {
		silent = must(rawDial(t, p, "new", hello))(t)
	}
	if _, err := listen(t, Options{}).Join(contextFor(t), p.Addr().String(), tokenKey(t, token), &clusterpb.JoinRequest{}); err != nil {
		t.Errorf("silent connections keep a joining node out: %v", err)
	}
	// A message that is too long closes the connection.
	if _, err := silent.Write([]byte{0, 0, 0x10, 0x01}); err != nil {
		t.Fatal(err)
	}
	if _, err := silent.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a message of 4097 bytes was answered: %v", err)
	}
	long := &clusterpb.JoinRequest{Member: &fsmpb.Member{Version: strings.Repeat("v", maxJoinRequest)}}
	if _, err := listen(t, Options{}).Join(contextFor(t), p.Addr().String(), tokenKey(t, token), long); err == nil || !strings.Contains(err.Error(), "at most 4096 are allowed") {
		t.Errorf("a request of more than 4 KiB: %v", err)
	}
}

func TestIdleJoinConnectionsAreClosed(t *testing.T) {
	p := listen(t, Options{
		JoinKeys: func() []*fsmpb.JoinKey { return nil },
		Admit: func(context.Context, net.Addr, *fsmpb.JoinKey, *clusterpb.JoinRequest) *clusterpb.JoinResponse {
			return nil
		},
		joinTimeout: 200 * time.Millisecond,
	})
	conn, err := rawDial(t, p, "new", must(preamble{service: serviceJoin}.encode())(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a silent join ended with %v, want the end of the connection", err)
	}
}

// recorder records the plaintext inside a TLS connection, which the test terminates.
type recorder struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (r *recorder) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all.Write(b)
}

func (r *recorder) contains(s string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Contains(r.all.Bytes(), []byte(s))
}

// TestTokenIsNeverSent searches all bytes inside TLS, which an impostor could read.
func TestTokenIsNeverSent(t *testing.T) {
	token := NewJoinToken()
	key := tokenKey(t, token)
	certificate := must(selfSigned(testKey("impostor")))(t)
	l := must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}}))(t)
	defer closeQuietly(l)
	seen := new(recorder)
	served := make(chan struct{})
	go func() {
		defer close(served)
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer closeQuietly(c)
		if err := writeAnswer(c, nil); err != nil {
			t.Error(err)
			return
		}
		b, err := proto.Marshal(&clusterpb.JoinResponse{Refusal: "no"})
		if err != nil {
			t.Error(err)
			return
		}
		if err := writeMessage(c, b, maxJoinResponse); err != nil {
			t.Error(err)
			return
		}
		if _, err := io.Copy(seen, c); err != nil {
			t.Logf("the joiner's connection ended with %v", err)
		}
	}()
	req := &clusterpb.JoinRequest{Member: &fsmpb.Member{Id: "n2-visible"}}
	if _, err := listen(t, Options{}).Join(contextFor(t), l.Addr().String(), key, req); !errors.Is(err, ErrWrongToken) {
		t.Errorf("joining through an impostor: %v", err)
	}
	receive(t, "the joiner has sent everything", served)
	if !seen.contains("n2-visible") {
		t.Fatal("the request was not recorded")
	}
	secret := strings.TrimPrefix(token, tokenPrefix)
	if seen.contains(secret) || seen.contains(string(key)) {
		t.Error("the token or its key was sent")
	}
}

func TestJoinKey(t *testing.T) {
	token := NewJoinToken()
	if !strings.HasPrefix(token, tokenPrefix) || token == NewJoinToken() {
		t.Errorf("a new token is %q", token)
	}
	a, b := must(JoinKey(token))(t), must(JoinKey(" "+token+"\n"))(t)
	if !proto.Equal(a, b) || len(a.Key) != joinKeyBytes || a.Id == "" {
		t.Errorf("one token gave %v and %v", a, b)
	}
	if _, err := JoinKey(strings.Repeat("a", minTokenLength)); err != nil {
		t.Errorf("a token of 22 characters: %v", err)
	}
	for _, short := range []string{"", "secret", strings.Repeat("a", minTokenLength-1), tokenPrefix + strings.Repeat("a", minTokenLength-1)} {
		if _, err := JoinKey(short); err == nil {
			t.Errorf("the token %q was taken", short)
		}
	}
}

func FuzzJoinMessages(f *testing.F) {
	key := bytes.Repeat([]byte{7}, joinKeyBytes)
	value := make([]byte, exporterBytes)
	req, err := addProof(&clusterpb.JoinRequest{Member: &fsmpb.Member{Id: "c"}}, requestProof, key, roleJoiner, value)
	if err != nil {
		f.Fatal(err)
	}
	resp, err := addProof(&clusterpb.JoinResponse{ClusterId: "c"}, responseProof, key, roleMember, value)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(req)
	f.Add(resp)
	f.Add([]byte{0, 0, 0, 1, 8})
	f.Fuzz(func(t *testing.T, b []byte) {
		req, resp := &clusterpb.JoinRequest{}, &clusterpb.JoinResponse{}
		if body, err := decodeJoin(b, req, requestProof); err == nil {
			checkBody(t, b, body, req.Proof)
		}
		if body, err := decodeJoin(b, resp, responseProof); err == nil {
			checkBody(t, b, body, resp.Proof)
		}
		if m, err := readMessage(bytes.NewReader(b), maxJoinRequest); err == nil && len(m) > maxJoinRequest {
			t.Errorf("a message of %d bytes was read", len(m))
		}
	})
}

func checkBody(t *testing.T, raw, body, proof []byte) {
	t.Helper()
	if len(body)+len(proof) > len(raw) {
		t.Errorf("%d bytes hold a body of %d and a proof of %d", len(raw), len(body), len(proof))
	}
}
