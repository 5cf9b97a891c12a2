package httpd

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// TestDocsPage checks that the page loads only files that this node serves, and that its policy
// allows its script.
func TestDocsPage(t *testing.T) {
	a := newAPI(t)
	a.token = ""
	r := a.must("GET", "/docs", "")
	policy := r.header.Get("Content-Security-Policy")
	script := regexp.MustCompile(`(?s)<script>(.*)</script>`).FindStringSubmatch(r.body)
	sum := sha256.Sum256([]byte(script[1]))
	if !strings.HasPrefix(policy, "default-src 'none';") || !strings.Contains(policy, base64.StdEncoding.EncodeToString(sum[:])) ||
		strings.Contains(policy, "unsafe") {
		t.Errorf("policy %q", policy)
	}
	a.undocumented = true
	files := regexp.MustCompile(`(?:src|href)="(docs/[^"]+)"`).FindAllStringSubmatch(r.body, -1)
	if len(files) != len(docsFiles) {
		t.Errorf("the page loads %v", files)
	}
	for _, file := range files {
		plain := a.must("GET", "/"+file[1], "")
		request := httptest.NewRequest("GET", "/"+file[1], nil)
		request.Header.Set("Accept-Encoding", "gzip")
		zipped := a.send(request)
		if zipped.header.Get("Content-Encoding") != "gzip" || len(zipped.body) == 0 || len(zipped.body) > len(plain.body)/2 {
			t.Errorf("%s has %d bytes, compressed %d", file[1], len(plain.body), len(zipped.body))
		}
		if plain.header.Get("Cache-Control") == "" || plain.header.Get("Content-Encoding") != "" {
			t.Errorf("headers of %s: %v", file[1], plain.header)
		}
	}
	a.expectError(a.do("GET", "/docs/embed.go", ""), 404, apierror.CodeNotFound)
}
