package client

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/stream"
)

// longestProxyPause limits the Retry-After of a proxy, whose maintenance page can ask for hours.
const longestProxyPause = 5 * time.Second

// decode turns the response to a call into its value or an Error.
func (c *Client) decode(r *call, to *url.URL, response *http.Response, body []byte) error {
	if response.StatusCode >= 300 {
		return c.failure(to, response, body)
	}
	var err error
	switch {
	case r.expect != "" && !bytes.Contains(body, []byte(r.expect)):
		err = errors.New("the field " + r.expect + " is missing")
	case r.out != nil:
		err = json.Unmarshal(body, r.out)
	case response.StatusCode != http.StatusNoContent && !jsontext.Value(body).IsValid():
		err = errors.New("it is not JSON")
	}
	if err != nil {
		e := c.foreignError(response, err.Error())
		e.Outcome, e.Err = Unknown, err
		return e
	}
	c.noteNode()
	return nil
}

// failure returns the Error for an unwanted status.
func (c *Client) failure(to *url.URL, response *http.Response, body []byte) *Error {
	var b stream.Problem
	if json.Unmarshal(body, &b) == nil && isOfAPI(&b) {
		c.noteNode()
		return responseError(response.StatusCode, response.Header, &b)
	}
	e := c.foreignError(response, http.StatusText(response.StatusCode))
	if e.Status == http.StatusRequestHeaderFieldsTooLarge { // a node also sends it without JSON
		e.Detail = "the headers of the request are too large for the node or its proxy: check the API key or token"
	}
	if response.StatusCode/100 == 3 { // usually a proxy that wants HTTPS
		other := "another address"
		if u, err := response.Location(); err == nil && u.Host != "" {
			other = u.Scheme + "://" + u.Host
		}
		e.Code = "redirected"
		e.Detail = fmt.Sprintf("%s://%s redirects to %s, and the client does not follow redirects. "+
			"If the API is there, use that as the address of the node", to.Scheme, to.Host, other)
	}
	return e
}

// isOfAPI reports whether a node has written the error, or a proxy that states the outcome like one.
func isOfAPI(b *stream.Problem) bool {
	outcome := Outcome(b.Outcome)
	return b.Code != "" && (outcome == NotApplied || outcome == Unknown || b.Detail != "" && b.RequestID != "")
}

// noteNode records that a node has responded, so the addresses are right.
func (c *Client) noteNode() {
	if !c.knowsNode.Load() {
		c.knowsNode.Store(true)
	}
}

// foreignError returns the Error for a response that does not come from a node (sdk/producers.md).
func (c *Client) foreignError(response *http.Response, why string) *Error {
	e := responseError(response.StatusCode, response.Header,
		&stream.Problem{Code: CodeBadResponse, Detail: "the response does not come from FastQueue: " + why})
	e.foreign, e.RetryAfter = true, min(e.RetryAfter, longestProxyPause)
	e.outage = meansLater(e.Status) || c.knowsNode.Load() && !meansTooLarge(e.Status)
	return e
}

// meansTooLarge reports whether the size of the request has caused a status, so that no other attempt can help.
func meansTooLarge(status int) bool {
	return status == http.StatusRequestEntityTooLarge || status == http.StatusRequestHeaderFieldsTooLarge
}

// meansLater reports whether the status of a proxy asks for another attempt.
func meansLater(status int) bool {
	return status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
}

// isUnavailable reports whether a node or its proxy could not process a request, so that another node may.
func isUnavailable(e *Error) bool {
	switch e.Status {
	case 0, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return e.outage
}

// isWrongAddress reports whether another program has responded, and never a node.
func isWrongAddress(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.foreign && !e.outage && !meansTooLarge(e.Status)
}

// isUnauthorized reports whether a node has rejected the credential.
func isUnauthorized(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status == http.StatusUnauthorized && !e.foreign
}

// isRefusal reports whether a node or a proxy has responded, but offers no stream.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if ok && e.foreign {
		return !meansLater(e.Status)
	}
	return ok && e.Status != http.StatusUnauthorized && !isUnavailable(e)
}
