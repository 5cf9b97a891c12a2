package archive

import (
	"bufio"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// bucket is a small S3 server with one bucket. It accepts only signed requests and complete objects
// with a checksum, as a bucket with Object Lock does.
type bucket struct {
	t       *testing.T
	mu      sync.Mutex
	objects map[string][]byte
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=key/") {
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		return
	}
	key, ok := strings.CutPrefix(r.URL.Path, "/bucket/")
	if !ok {
		b.t.Errorf("%s %s is not in the bucket", r.Method, r.URL)
	}
	switch {
	case r.URL.Query().Get("list-type") == "2":
		fmt.Fprint(w, "<ListBucketResult>")
		for name := range b.objects {
			if strings.HasPrefix(name, r.URL.Query().Get("prefix")) {
				fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", name, len(b.objects[name]))
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case r.Method == http.MethodPut:
		size, _ := strconv.Atoi(r.Header.Get("X-Amz-Decoded-Content-Length"))
		body := chunks(r.Body)
		sum := md5.Sum(body)
		if len(body) != size || r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) {
			http.Error(w, "<Error><Code>BadDigest</Code></Error>", http.StatusBadRequest)
			return
		}
		b.objects[key] = body
	case r.Method == http.MethodDelete:
		delete(b.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(string(b.objects[key])))
	}
}

// chunks returns the content of a body in which each chunk has its own signature, or nil if it is malformed.
func chunks(body io.Reader) (all []byte) {
	r := bufio.NewReader(body)
	for {
		head, err := r.ReadString('\n')
		length, _, signed := strings.Cut(head, ";chunk-signature=")
		size, parseErr := strconv.ParseInt(length, 16, 32)
		if err != nil || parseErr != nil || !signed {
			return nil
		}
		if size == 0 {
			return all
		}
		chunk := make([]byte, size+2) // and a line break
		if _, err := io.ReadFull(r, chunk); err != nil {
			return nil
		}
		all = append(all, chunk[:size]...)
	}
}

// startS3 returns the archive s3://bucket/fq of a server on this machine.
func startS3(t *testing.T, h http.Handler, stall time.Duration) *S3 {
	t.Helper()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: "key\r\n", SecretAccessKey: "secret"}, nil
	})
	s3, err := NewS3("s3://bucket/fq/", S3Options{Endpoint: server.URL, Region: "r", Credentials: keys, stall: stall})
	must(t, err)
	return s3
}

func TestStalledRequestsFail(t *testing.T) {
	ended := make(chan struct{})
	defer close(ended)
	s3 := startS3(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "half") {
			w.Header().Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "a part")
			w.(http.Flusher).Flush()
		}
		<-ended
	}), 200*time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	upload := func(size int) error {
		return s3.Write(ctx, NewBackup("aa", day, false, int64(size)), strings.NewReader(strings.Repeat("x", size)))
	}
	var all sync.WaitGroup
	for name, request := range map[string]func() error{
		"upload without a response": func() error { return upload(10) },
		"upload that is not read":   func() error { return upload(15 << 20) },
		"list":                      func() error { _, err := List(ctx, s3); return err },
		"removal":                   func() error { return s3.Remove(ctx, "x") },
		"download":                  func() error { _, err := read(ctx, s3, "half"); return err },
	} {
		all.Go(func() {
			if err := request(); err == nil || !strings.Contains(err.Error(), "no progress for 200ms") {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	all.Wait()
}

func TestWriteAfterAStalledReadNamesTheStall(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	c := &watchedConn{Conn: near, stall: time.Millisecond}
	if _, err := c.Read(make([]byte, 1)); err == nil {
		t.Fatal("the read has succeeded")
	}
	c.Close() // as net/http does
	if _, err := c.Write([]byte("x")); err == nil || !strings.Contains(err.Error(), "no progress") {
		t.Error(err)
	}
}

func TestSlowUploadKeepsWaitingForItsResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		c := &watchedConn{Conn: near, stall: time.Minute}
		go func() {
			for range 10 {
				time.Sleep(50 * time.Second)
				fmt.Fprint(c, "x")
			}
		}()
		go func() {
			if _, err := io.CopyN(io.Discard, far, 10); err == nil {
				fmt.Fprint(far, "!")
			}
		}()
		_, err := c.Read(make([]byte, 1))
		must(t, err)
	})
}
