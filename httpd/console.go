package httpd

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/console"
)

// maxConsolePages is how many pages a node renders at the same time, because each one can read many messages.
const maxConsolePages = 8

// isConsole reports whether a request is for the console. A browser that opens / is led there.
func isConsole(r *http.Request) bool {
	if r.URL.Path == "/" {
		return r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html")
	}
	return strings.HasPrefix(r.URL.Path+"/", console.Path+"/")
}

func consoleRoute() *route {
	return &route{path: console.Path, access: browser, kind: write, success: http.StatusOK, handler: (*Server).serveConsole}
}

// identifyBrowser takes the credential from the login cookie. Without a valid one, the caller stays anonymous.
// It checks only the token, because this node's state can be older than the login. The console's first query decides the rest.
func (s *Server) identifyBrowser(r *request) {
	clusterID := s.node.Cluster().ClusterID
	if clusterID == "" { // The node has not read its data directory yet, so it does not know the name of the cookie.
		r.cookieErr = &fsm.Error{Code: cluster.CodeNoLeader}
		return
	}
	cookie, err := r.http.Cookie(console.CookieName(clusterID))
	if err != nil {
		return
	}
	r.http.Header.Set("Authorization", "Bearer "+cookie.Value)
	if r.cookieErr = r.identified(s.auth.Identify(r.ctx, r.http)); r.cookieErr != nil {
		r.caller = s.auth.Anonymous()
	}
}

// serveConsole renders a page or carries out its form.
func (s *Server) serveConsole(ctx context.Context, r *request) (any, error) {
	in := &console.Request{
		HTTP: r.http, Body: r.body, Address: addressOf(r.http), Node: s.node, API: s.Handler(), Explain: statusAndText, Issuers: s.auth,
		Callers: s.gatherCallers, CookieErr: r.cookieErr,
		Login: func(name, password string) (string, error) {
			user, err := s.verify(ctx, r, name, password)
			if err != nil {
				return "", err
			}
			return s.auth.LoginBrowser(ctx, user)
		},
	}
	if r.caller.ID != 0 {
		if r.http.URL.Path == console.Path+"/backup" {
			r.writer.Header().Set("Content-Disposition", "attachment; filename=fastqueue-"+s.node.Now().UTC().Format(time.DateOnly)+".fqb")
			r.writer.Header().Set("Cache-Control", "no-store")
			return s.downloadBackup(ctx, r)
		}
		if err := s.consolePages.Wait(ctx, r.caller.ID, 1); err != nil {
			return nil, &fsm.Error{Code: cluster.CodeOverloaded, Cause: err}
		}
		defer s.consolePages.Release(r.caller.ID, 1)
		in.Caller = &r.caller
	}
	out, err := console.Serve(r.ctx, in)
	if err != nil || in.Caller == nil { // the login page is small, and all requests share the bytes of a file
		return out, err
	}
	return out, s.holdReadResponse(r, int64(len(out.Body)))
}

func (s *Server) replyConsole(w http.ResponseWriter, r *request, out *console.Response) (response, error) {
	for name, values := range out.Header {
		w.Header()[name] = values
	}
	a := response{status: out.Status, value: page{contentType: out.Header.Get("Content-Type")}}
	s.written(r, s.respond(w, a, out.Body))
	return a, nil
}
