package auth

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The request, the keys and the signature are those of the test suite "get-vanilla" for AWS Signature Version 4.
const (
	vanillaDate      = "20150830T123600Z"
	vanillaSecret    = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
	vanillaSignature = "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"
	vanillaHeader    = "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, " +
		"SignedHeaders=host;x-amz-date, Signature=" + vanillaSignature
)

func TestSignature(t *testing.T) {
	signed, err := time.Parse(amzTime, vanillaDate)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name      string
		change    func(header string) string
		path      string
		body      string
		late      time.Duration
		code      string // of the error; empty: the signature is valid
		otherDate string
	}{
		{name: "valid"},
		{name: "clock 14 minutes behind", late: 14 * time.Minute},
		{name: "clock 16 minutes behind", late: 16 * time.Minute, code: CodeSignatureExpired},
		{name: "clock 16 minutes ahead", late: -16 * time.Minute, code: CodeSignatureExpired},
		{name: "another path", path: "/x", code: CodeSignatureWrong},
		{name: "another query", path: "/?a=1", code: CodeSignatureWrong},
		{name: "another body", body: "x", code: CodeSignatureWrong},
		{name: "another region", change: func(h string) string { return strings.Replace(h, "us-east-1", "eu-west-1", 1) }, code: CodeSignatureWrong},
		{name: "another signature", change: func(h string) string { return strings.Replace(h, "5fa0", "5fa1", 1) }, code: CodeSignatureWrong},
		{name: "host not signed", change: func(h string) string { return strings.Replace(h, "host;", "", 1) }, code: CodeSignatureIncomplete},
		{name: "date not signed", change: func(h string) string { return strings.Replace(h, ";x-amz-date", "", 1) }, code: CodeSignatureIncomplete},
		{name: "short signature", change: func(h string) string { return h[:len(h)-2] }, code: CodeSignatureIncomplete},
		{name: "no credential", change: func(string) string { return "AWS4-HMAC-SHA256 x" }, code: CodeSignatureIncomplete},
		{name: "date of another day", otherDate: "20150831T123600Z", code: CodeSignatureIncomplete},
		{name: "bearer token", change: func(string) string { return "Bearer x" }, code: CodeSignatureMissing},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := httptest.NewRequest("GET", "http://example.amazonaws.com/"+strings.TrimPrefix(c.path, "/"), nil)
			header, date := vanillaHeader, vanillaDate
			if c.change != nil {
				header = c.change(header)
			}
			if c.otherDate != "" {
				date = c.otherDate
			}
			r.Header.Set("Authorization", header)
			r.Header.Set("X-Amz-Date", date)
			s, err := parseSignature(r)
			if err == nil {
				s.key = &accessKey{secret: vanillaSecret}
				err = s.Check(r, []byte(c.body), signed.Add(c.late))
			}
			if code := codeOf(err); code != c.code {
				t.Errorf("%v, want the code %q", err, c.code)
			}
		})
	}
}

func codeOf(err error) string {
	if e, ok := err.(*errcode.Error); ok {
		return e.Code
	}
	return ""
}

// A signed URL has the signature in its query, and everything else is signed.
func TestSignedURL(t *testing.T) {
	now := time.Date(2026, 12, 23, 12, 0, 0, 0, time.UTC)
	address := "http://localhost:9080/000000000000/q%2Br?Action=ReceiveMessage&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=20261223T120000Z" +
		"&X-Amz-Credential=FQ000000000000000007%2F20261223%2Fx%2Fsqs%2Faws4_request&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature="
	unsigned, err := parseSignature(httptest.NewRequest("GET", address+strings.Repeat("0", 64), nil))
	if err != nil {
		t.Fatal(err)
	}
	unsigned.key = &accessKey{secret: "secret"}
	sign := func(address string) string {
		r := httptest.NewRequest("GET", address, nil)
		return address + unsigned.sign(r, emptyHash)
	}
	check := func(address string, at time.Time) string {
		r := httptest.NewRequest("GET", address, nil)
		s, err := parseSignature(r)
		if err != nil {
			t.Fatal(err)
		}
		s.key = unsigned.key
		return codeOf(s.Check(r, nil, at))
	}
	signed := sign(address)
	if code := check(signed, now.Add(59*time.Second)); code != "" {
		t.Errorf("a valid URL gives %s", code)
	}
	if code := check(signed, now.Add(61*time.Second)); code != CodeSignatureExpired {
		t.Errorf("an expired URL gives %q", code)
	}
	if code := check(strings.Replace(signed, "ReceiveMessage", "PurgeQueue", 1), now); code != CodeSignatureWrong {
		t.Errorf("a changed URL gives %q", code)
	}
}

const emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// FuzzSignature checks that nobody can sign a request without the secret.
func FuzzSignature(f *testing.F) {
	f.Add(vanillaHeader, "/", vanillaDate)
	f.Add("", "/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a/b/c/d/aws4_request&X-Amz-Date="+vanillaDate+"&X-Amz-Expires=1", "")
	f.Fuzz(func(t *testing.T, header, target, date string) {
		u, err := url.ParseRequestURI(target)
		if err != nil {
			return
		}
		r := &http.Request{Method: "POST", URL: u, Host: "h", Header: http.Header{"Authorization": {header}, "X-Amz-Date": {date}}}
		s, err := parseSignature(r)
		if err != nil {
			return
		}
		s.key = &accessKey{secret: "another secret"}
		if s.Check(r, nil, s.signed) == nil {
			t.Errorf("%q %q %q is valid", header, target, date)
		}
	})
}

func TestQueriesAreSortedByName(t *testing.T) {
	if got := canonicalQuery(url.Values{"A.10": {"x"}, "A.1": {"y z"}}); got != "A.1=y%20z&A.10=x" {
		t.Error(got)
	}
}

// The holder of a signed URL must not choose another action.
func TestTargetMustBeSigned(t *testing.T) {
	r := httptest.NewRequest("GET", "/?Action=ListQueues&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=A/20260101/r/sqs/aws4_request"+
		"&X-Amz-Date=20260101T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature="+strings.Repeat("0", 64), nil)
	if _, err := parseSignature(r); err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-Amz-Target", "AmazonSQS.DeleteQueue")
	if _, err := parseSignature(r); codeOf(err) != CodeSignatureIncomplete {
		t.Errorf("an unsigned target gives %v", err)
	}
}

// oneKey is a cluster that has an API key with every ID.
type oneKey struct{ Cluster }

func (oneKey) ReadStale(*fsmpb.Query) (*fsmpb.QueryResult, error) {
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_ApiKey{ApiKey: &fsmpb.APIKey{Hash: []byte("hash")}}}, nil
}

func TestAccessKeyIDsCannotBeGuessed(t *testing.T) {
	a := New(Config{}, oneKey{})
	right, _ := AccessKey(7, []byte("hash"))
	guessed, _ := AccessKey(7, nil)
	for id, want := range map[string]bool{right: true, guessed: false, "FQ00000007": false, "": false} {
		if _, err := a.accessKey(t.Context(), id); (err == nil) != want {
			t.Errorf("%q gives %v", id, err)
		}
	}
}
