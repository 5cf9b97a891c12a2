package archive

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// answerWith returns an archive that opens no connection. Its requests go to a function.
func answerWith(t *testing.T, o S3Options, answer func(*http.Request) (int, http.Header, string)) *S3 {
	t.Helper()
	o.Credentials = testKeys
	a, err := NewS3("s3://bucket/fq", o)
	must(t, err)
	a.options.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
		status, header, body := answer(r)
		response := &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
		maps.Copy(response.Header, header)
		return response, nil
	})
	return a
}

func TestRequestsSuitTheService(t *testing.T) {
	for endpoint, want := range map[string]string{
		"":                               "https://bucket.s3.dualstack.eu-west-3.amazonaws.com/fq/x",
		"s3.eu-west-3.amazonaws.com":     "https://bucket.s3.eu-west-3.amazonaws.com/fq/x",
		"https://storage.googleapis.com": "https://bucket.storage.googleapis.com/fq/x",
		"http://store.test:9000/":        "http://store.test:9000/bucket/fq/x",
	} {
		var got string
		a := answerWith(t, S3Options{Endpoint: endpoint, Region: "eu-west-3"}, func(r *http.Request) (int, http.Header, string) {
			got = r.URL.Scheme + "://" + r.URL.Host + r.URL.Path
			if text := strings.ToLower(fmt.Sprint(r.Header)); strings.Contains(text, "accept-encoding") || strings.Contains(text, "checksum") {
				t.Errorf("not every service accepts the headers %s", text)
			}
			return http.StatusOK, nil, ""
		})
		must(t, a.Write(t.Context(), Backup{Name: "x", Size: 1}, strings.NewReader("x")))
		if got != want {
			t.Errorf("with the endpoint %q, the request goes to %s, want %s", endpoint, got, want)
		}
	}
	if _, err := NewS3("s3://bucket", S3Options{Endpoint: "ftp://store.test"}); err == nil {
		t.Error("an endpoint with another scheme is accepted")
	}
}

func TestRegionOfABucketIsFound(t *testing.T) {
	const denied = "<Error><Code>AccessDenied</Code></Error>"
	for want, c := range map[string]struct {
		status         int
		location, head string
	}{
		"eu-west-1": {http.StatusOK, "<LocationConstraint>EU</LocationConstraint>", ""},
		"in-error":  {http.StatusBadRequest, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>in-error</Region></Error>", ""},
		"in-header": {http.StatusForbidden, denied, "in-header"},
		"us-east-1": {http.StatusForbidden, denied, ""},
	} {
		var signature string
		a := answerWith(t, S3Options{Endpoint: "store.test"}, func(r *http.Request) (int, http.Header, string) {
			switch r.Method {
			case http.MethodGet:
				return c.status, nil, c.location
			case http.MethodHead:
				return http.StatusMovedPermanently, http.Header{"X-Amz-Bucket-Region": {c.head}}, ""
			}
			signature = r.Header.Get("Authorization")
			return http.StatusNoContent, nil, ""
		})
		if err := a.Remove(t.Context(), "x"); err != nil || !strings.Contains(signature, "/"+want+"/s3/") {
			t.Errorf("the request is signed with %q, %v; want the region %s", signature, err, want)
		}
	}
}

func TestListReadsAllPages(t *testing.T) {
	a := answerWith(t, S3Options{Endpoint: "store.test", Region: "r"}, func(r *http.Request) (int, http.Header, string) {
		page := "<IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken><Contents><Key>fq/a+b</Key><Size>1</Size></Contents>"
		if r.URL.Query().Get("continuation-token") == "2" {
			page = "<EncodingType>url</EncodingType><Contents><Key>fq%2Fc+d</Key><Size>2</Size></Contents>"
		}
		return http.StatusOK, nil, "<ListBucketResult>" + page + "</ListBucketResult>"
	})
	if got, err := a.Sizes(t.Context()); err != nil || !maps.Equal(got, map[string]int64{"a+b": 1, "c d": 2}) {
		t.Errorf("the archive has %v, %v", got, err)
	}
}

// The first attempt for the second part fails. Content that ends too early aborts the upload.
func TestLargeBackupIsUploadedInParts(t *testing.T) {
	content := bytes.Repeat([]byte("abc"), partBytes/3+10)
	for missing, want := range [][]string{
		{"POST", "PUT 1", "PUT 2", "PUT 2", "POST"},
		{"POST", "PUT 1", "DELETE"},
	} {
		var mu sync.Mutex
		var requests []string
		var stored []byte
		a := startS3(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			requests = append(requests, strings.TrimSpace(r.Method+" "+r.URL.Query().Get("partNumber")))
			body, _ := io.ReadAll(r.Body)
			sum := md5.Sum(body)
			switch {
			case r.Method == http.MethodPost:
				fmt.Fprint(w, "<Result><UploadId>id</UploadId></Result>")
			case r.Method == http.MethodDelete:
				w.WriteHeader(http.StatusNoContent)
			case len(requests) == 3:
				w.WriteHeader(http.StatusServiceUnavailable)
			case r.Header.Get("Content-Md5") == base64.StdEncoding.EncodeToString(sum[:]):
				stored = append(stored, body...)
			}
		}), 0)
		err := a.Write(t.Context(), Backup{Name: "x", Size: int64(len(content) + missing)}, bytes.NewReader(content))
		mu.Lock()
		if (err != nil) != (missing > 0) || !slices.Equal(requests, want) || err == nil && !bytes.Equal(stored, content) {
			t.Errorf("%d bytes are missing: %v stored %d bytes, %v; want %v", missing, requests, len(stored), err, want)
		}
		mu.Unlock()
	}
}
