package worker

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"html"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/internal/input"
)

const (
	minWebhookSecretBytes = 24 // as in Standard Webhooks
	newWebhookSecret      = `echo "whsec_$(head -c 32 /dev/urandom | base64)"`

	postConnectTime = 10 * time.Second
	maxExcerptBytes = 500
	// Shorter parts of a path or query stay in errors, because "v1" or "jobs" is no secret.
	minHiddenBytes = 6
)

// webTarget is the application of --post. Only origin may be printed, because every other part of a URL can be a secret.
type webTarget struct {
	url       *url.URL
	origin    string
	hide      *strings.Replacer
	secrets   [][]byte
	transport *http.Transport // unlike a client, it follows no redirect and puts no URL into its errors
}

func newWebTarget(address string, concurrency int) (*webTarget, error) {
	u, err := url.Parse(strings.TrimSpace(address))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, errors.New("--post: the URL is not valid: use one such as http://127.0.0.1:8000/jobs, with percent-encoding for special characters")
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16); err != nil || port == 0 {
		return nil, errors.New("--post: the port is not valid: use 1 to 65535")
	}
	if strings.Contains(u.RawQuery, " ") {
		return nil, errors.New("--post: the query has a space: write it as %20")
	}
	return &webTarget{url: u, origin: u.Scheme + "://" + u.Host, hide: hiderOf(u), transport: &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: postConnectTime}).DialContext,
		TLSHandshakeTimeout: postConnectTime,
		MaxIdleConnsPerHost: concurrency,
		IdleConnTimeout:     time.Second, // many servers close idle connections after 2 or 5 seconds, and a request would race with that
	}}, nil
}

// hiderOf returns a replacer for the parts of a URL that can be secrets. Error pages often repeat them.
func hiderOf(u *url.URL) *strings.Replacer {
	parts := strings.FieldsFunc(u.RequestURI(), func(r rune) bool { return strings.ContainsRune("/?&=", r) })
	parts = slices.DeleteFunc(parts, func(part string) bool { return len(part) < minHiddenBytes })
	parts = append(parts, u.RawQuery)
	if u.User != nil {
		password, _ := u.User.Password()
		parts = append(parts, cmp.Or(password, u.User.Username()), base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password)))
	}
	var forms []string
	for _, part := range parts {
		ofPath, _ := url.PathUnescape(part)
		ofQuery, _ := url.QueryUnescape(part)
		forms = append(forms, part, ofPath, ofQuery, html.EscapeString(part), html.EscapeString(ofPath), url.QueryEscape(part))
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // the first one that matches wins
	var pairs []string
	for _, form := range forms {
		if form != "" {
			pairs = append(pairs, form, "***")
		}
	}
	return strings.NewReplacer(pairs...)
}

// readWebhookSecrets returns the keys in a file, or without one those in the variable.
func readWebhookSecrets(path string) (secrets [][]byte, err error) {
	source, content := "$"+cli.WebhookSecretVariable, strings.TrimPrefix(os.Getenv(cli.WebhookSecretVariable), input.ByteOrderMark)
	if path != "" {
		source = "--webhook-secret-file " + path
		if content, err = input.ReadFile(path); err != nil && strings.HasPrefix(path, "whsec_") {
			return nil, fmt.Errorf("--webhook-secret-file: the file cannot be read, and its name looks like a secret: give a path, or put the secret into $%s", cli.WebhookSecretVariable)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	words := strings.Fields(content)
	switch {
	case len(words) == 0 && path == "":
		return nil, fmt.Errorf("--post signs its requests, so give a secret with --webhook-secret-file or %s. To create one: %s", source, newWebhookSecret)
	case len(words) == 0 || len(words) > 2:
		return nil, fmt.Errorf("%s has %d words, but must contain one secret, or two while you replace one", source, len(words))
	}
	for i, word := range words {
		secret, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(word, "whsec_"), "="))
		if err != nil || len(secret) < minWebhookSecretBytes {
			return nil, fmt.Errorf("%s: secret %d is not whsec_ and at least %d bytes in base64. To create one: %s", source, i+1, minWebhookSecretBytes, newWebhookSecret)
		}
		secrets = append(secrets, secret)
	}
	return secrets, nil
}

// post sends the body of a message. No text that a producer chooses goes into the URL or a header, except that an
// error can repeat some. So that one is encoded.
func (t *webTarget) post(ctx context.Context, d *client.Delivery, now time.Time) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.url.String(), strings.NewReader(d.Body))
	if err != nil {
		return nil, errors.New("the URL is not valid")
	}
	// Another cluster has the same message IDs, and an application would drop its jobs as duplicates.
	id := fmt.Sprintf("msg_%s_%d", d.MessageID, d.Sent().UnixMilli())
	timestamp := strconv.FormatInt(now.Unix(), 10)
	r.Header.Set("Webhook-Id", id)
	r.Header.Set("Webhook-Timestamp", timestamp)
	r.Header.Set("Webhook-Signature", t.signatures(id+"."+timestamp+"."+d.Body))
	r.Header.Set("Fastqueue-Message-Id", d.MessageID)
	if d.Topic != "" {
		r.Header.Set("Fastqueue-Topic", d.Topic)
	}
	if !d.Planned.IsZero() {
		r.Header.Set("Fastqueue-Planned", cli.ShownPlanned(d.Planned))
	}
	if d.LastAttempt {
		r.Header.Set("Fastqueue-Last-Attempt", "true")
	}
	if text := t.excerpt(lastError(d)); text != "" {
		r.Header.Set("Fastqueue-Last-Error", strings.ReplaceAll(url.QueryEscape(text), "+", "%20"))
	}
	r.Header.Set("User-Agent", "fastqueue")
	r.Header.Set("Content-Type", "text/plain; charset=utf-8")
	if jsontext.Value(d.Body).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) {
		r.Header.Set("Content-Type", "application/json")
	}
	if user := t.url.User; user != nil {
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	return t.transport.RoundTrip(r)
}

// signatures returns one signature for each secret. The application needs only one that matches.
func (t *webTarget) signatures(content string) string {
	var all []string
	for _, secret := range t.secrets {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(content))
		all = append(all, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	return strings.Join(all, " ")
}

// statusError returns the error for a status other than 2xx. The text before the first colon is the kind of the failure.
func (t *webTarget) statusError(response *http.Response, body []byte) error {
	detail := cmp.Or(t.excerpt(string(body)), http.StatusText(response.StatusCode), "unknown status")
	if response.StatusCode/100 == 3 {
		detail = "redirects are not followed, so give --post the final URL; check https, a slash at the end, and whether the URL needs a login"
	}
	return fmt.Errorf("HTTP %d: %s", response.StatusCode, detail)
}

// excerpt returns the beginning of a text from the application as one printable line, without the secrets of the URL.
func (t *webTarget) excerpt(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(t.hide.Replace(text), "?"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	if text = strings.Join(words, " "); len(text) > maxExcerptBytes {
		return strings.ToValidUTF8(text[:maxExcerptBytes], "") + "..."
	}
	return text
}
