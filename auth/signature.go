package auth

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Codes of requests with an AWS Signature Version 4. The part after the dot is for the SQS API.
const (
	CodeSignatureMissing    = "unauthenticated.signature_missing"
	CodeSignatureIncomplete = "unauthenticated.signature_incomplete"
	CodeSignatureExpired    = "unauthenticated.signature_expired"
	CodeSignatureWrong      = "unauthenticated.signature_wrong"
	CodeAccessKeyUnknown    = "unauthenticated.access_key"
)

const (
	signatureAlgorithm = "AWS4-HMAC-SHA256"
	unsignedPayload    = "UNSIGNED-PAYLOAD"
	amzTime            = "20060102T150405Z"
	// maxClockDifference is how far the clock of a client may be from that of the node.
	maxClockDifference = 15 * time.Minute
	// maxSignatureLife is the longest X-Amz-Expires of a signed URL.
	maxSignatureLife = 7 * 24 * time.Hour
	// maxSignedHeaders limits the work for a forged signature.
	maxSignedHeaders = 100
)

// Signature is the AWS Signature Version 4 of a request, in the Authorization header or in the query.
type Signature struct {
	accessKey string // ID
	scope     string // date/region/service/aws4_request
	Region    string
	headers   []string // that are signed
	value     []byte
	signed    time.Time
	life      time.Duration // of a signed URL; 0: the signature is in the header
	key       *accessKey    // set when the key is known
}

func signatureError(code, format string, args ...any) error {
	return &errcode.Error{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// parseSignature reads the signature of a request without checking it.
func parseSignature(r *http.Request) (*Signature, error) {
	query := r.URL.Query()
	part := func(name string) string { return query.Get("X-Amz-" + name) }
	text, inHeader := strings.CutPrefix(r.Header.Get("Authorization"), signatureAlgorithm)
	date := cmp.Or(r.Header.Get("X-Amz-Date"), r.Header.Get("Date"))
	switch {
	case inHeader:
		fields := map[string]string{}
		for field := range strings.SplitSeq(text, ",") {
			name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
			fields[name] = value
		}
		part = func(name string) string { return fields[name] }
	case part("Algorithm") == signatureAlgorithm:
		date = part("Date")
	default:
		return nil, signatureError(CodeSignatureMissing, "Request is missing Authentication Token")
	}
	s := &Signature{headers: strings.Split(strings.ToLower(part("SignedHeaders")), ";")}
	var err error
	if s.value, err = hex.DecodeString(part("Signature")); err != nil || len(s.value) != sha256.Size {
		return nil, signatureError(CodeSignatureIncomplete, "The request signature must have a Signature of 64 hexadecimal digits.")
	}
	s.accessKey, s.scope, _ = strings.Cut(part("Credential"), "/")
	scope := strings.Split(s.scope, "/")
	if len(scope) != 4 || scope[3] != "aws4_request" {
		return nil, signatureError(CodeSignatureIncomplete, "Credential must be ACCESS_KEY_ID/DATE/REGION/sqs/aws4_request.")
	}
	s.Region = scope[1]
	if s.signed, err = time.Parse(amzTime, date); err != nil || !strings.HasPrefix(date, scope[0]) {
		return nil, signatureError(CodeSignatureIncomplete, "X-Amz-Date must be a time such as %s, with the date of the Credential.", amzTime)
	}
	if !inHeader {
		seconds, err := strconv.Atoi(part("Expires"))
		if s.life = time.Duration(seconds) * time.Second; err != nil || s.life <= 0 || s.life > maxSignatureLife {
			return nil, signatureError(CodeSignatureIncomplete, "X-Amz-Expires must be a number of seconds from 1 to %d.", int(maxSignatureLife.Seconds()))
		}
	}
	if len(s.headers) > maxSignedHeaders || !slices.Contains(s.headers, "host") || inHeader && r.Header.Get("X-Amz-Date") != "" && !slices.Contains(s.headers, "x-amz-date") {
		return nil, signatureError(CodeSignatureIncomplete, "SignedHeaders must contain host and x-amz-date.")
	}
	if r.Header.Get("X-Amz-Target") != "" && !slices.Contains(s.headers, "x-amz-target") { // it would replace the action of a signed URL
		return nil, signatureError(CodeSignatureIncomplete, "SignedHeaders must contain x-amz-target.")
	}
	return s, nil
}

// Check compares the signature with the request and its body.
func (s *Signature) Check(r *http.Request, body []byte, now time.Time) error {
	if s == nil { // the node accepts any signature
		return nil
	}
	life := cmp.Or(s.life, maxClockDifference)
	if now.Sub(s.signed) > life || s.signed.Sub(now) > maxClockDifference {
		return signatureError(CodeSignatureExpired, "Signature expired: it is of %s, and the time of this node is %s. Check the clock of the client.",
			s.signed.Format(amzTime), now.UTC().Format(amzTime))
	}
	sum := sha256.Sum256(body)
	payload := hex.EncodeToString(sum[:])
	if given := r.Header.Get("X-Amz-Content-Sha256"); given == unsignedPayload && r.TLS != nil {
		payload = given
	} else if given != "" && given != payload {
		return signatureError(CodeSignatureWrong, "The body does not match X-Amz-Content-Sha256.")
	}
	if !hmac.Equal([]byte(s.sign(r, payload)), []byte(hex.EncodeToString(s.value))) {
		return signatureError(CodeSignatureWrong, "The request signature we calculated does not match the signature you provided. "+
			"Check your Secret Access Key and signing method. A proxy must not change the Host header.")
	}
	return nil
}

// sign returns the signature that a request must have. payload is the hash of its body.
func (s *Signature) sign(r *http.Request, payload string) string {
	canonical := sha256.Sum256([]byte(s.canonicalRequest(r, payload)))
	key := s.key.forScope(s.scope)
	return hex.EncodeToString(hmacOf(key, signatureAlgorithm+"\n"+s.signed.Format(amzTime)+"\n"+s.scope+"\n"+hex.EncodeToString(canonical[:])))
}

func hmacOf(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// canonicalRequest returns the text that the client has signed.
func (s *Signature) canonicalRequest(r *http.Request, payload string) string {
	var b strings.Builder
	b.Grow(512)
	b.WriteString(r.Method + "\n" + escape(cmp.Or(r.URL.EscapedPath(), "/"), true) + "\n" + canonicalQuery(r.URL.Query()) + "\n")
	for _, name := range s.headers {
		b.WriteString(name + ":" + headerValue(r, name) + "\n")
	}
	b.WriteString("\n" + strings.Join(s.headers, ";") + "\n" + payload)
	return b.String()
}

// headerValue returns a signed header. Go keeps two of them outside of the header map.
func headerValue(r *http.Request, name string) string {
	if name == "host" {
		return r.Host
	}
	values := r.Header.Values(name)
	if len(values) == 0 && name == "content-length" {
		return strconv.FormatInt(r.ContentLength, 10)
	}
	if len(values) == 1 && !strings.ContainsAny(values[0], " \t") {
		return values[0]
	}
	trimmed := make([]string, len(values))
	for i, v := range values {
		trimmed[i] = strings.Join(strings.Fields(v), " ")
	}
	return strings.Join(trimmed, ",")
}

func canonicalQuery(values url.Values) string {
	var pairs []string
	for name, all := range values {
		if name == "X-Amz-Signature" {
			continue
		}
		for _, v := range all {
			pairs = append(pairs, escape(name, false)+" "+escape(v, false)) // unlike "=", a space sorts A.1 before A.10
		}
	}
	slices.Sort(pairs)
	return strings.ReplaceAll(strings.Join(pairs, "&"), " ", "=")
}

// escape encodes all bytes but letters, digits and -._~ for a URL.
func escape(text string, keepSlash bool) string {
	var b strings.Builder
	for i := range len(text) {
		c := text[i]
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("-._~", c) >= 0 || c == '/' && keepSlash {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
