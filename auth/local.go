package auth

import (
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// IsLocal reports whether a request comes from this machine. A proxy on this machine that passes on
// requests of others is recognized by its headers or by HTTP/1.0. The check of Host stops DNS
// rebinding: a web page whose name resolves to a loopback address sends that name.
func IsLocal(r *http.Request) bool {
	if !hasLocalAddress(r) || !r.ProtoAtLeast(1, 1) || len(r.Header.Values("Forwarded")) > 0 || len(r.Header.Values("Via")) > 0 {
		return false
	}
	for address := range forwardedFor(r) {
		if !address.IsLoopback() {
			return false
		}
	}
	for _, address := range r.Header.Values("X-Real-Ip") {
		if !parseAddress(address).IsLoopback() {
			return false
		}
	}
	return IsLoopback(r.Host)
}

// hasLocalAddress reports whether both ends of the connection are on this machine.
func hasLocalAddress(r *http.Request) bool {
	remote := parseAddress(r.RemoteAddr)
	own, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return remote.IsLoopback() || ok && remote.IsValid() && remote == parseAddress(own.String())
}

// IsLoopback reports whether a host, with or without a port, is localhost or a loopback address.
func IsLoopback(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	return strings.EqualFold(name, "localhost") || parseAddress(name).IsLoopback()
}

// LocalSecret proves that a client can read the data directory of this node.
type LocalSecret interface {
	// Use reports whether this is the current secret, and replaces it if so.
	Use(secret string) bool
}

// HasLocalSecret reports whether a request has a local secret instead of a user's credential.
func HasLocalSecret(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Local")
}

// UseLocalSecret returns an error unless the request comes from this machine and has the current
// local secret. A secret works once, so call UseLocalSecret after all other checks. The Caller has
// its Method in any case.
func (a *Authenticator) UseLocalSecret(r *http.Request) (Caller, error) {
	c := a.Anonymous()
	c.Method = ByLocalSecret
	if !IsLocal(r) {
		return c, &errcode.Error{Code: errcode.Forbidden,
			Detail: "The local secret works only on the node's own machine, with localhost or a loopback address in the Host header. Run the command there, or ask an admin."}
	}
	_, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if a.localSecret == nil || !a.localSecret.Use(strings.TrimSpace(secret)) {
		return c, &errcode.Error{Code: errcode.Unauthenticated,
			Detail: "Wrong local secret. The current one is in the file local-secret of the node's data directory, and changes after each use."}
	}
	return c, nil
}
