package httpd

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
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

func consoleRoute(s *Server) *route {
	return &route{path: console.Path, access: browser, kind: write, success: http.StatusOK, handler: s.serveConsole}
}

// identifyBrowser takes the credential from the login cookie. Without a valid one, the caller stays anonymous.
// It checks only the token, because this node's state can be older than the login. The console's first query decides the rest.
func (s *Server) identifyBrowser(r *api.Request) {
	clusterID := s.node.Cluster().ClusterID
	if clusterID == "" { // The node has not read its data directory yet, so it does not know the name of the cookie.
		r.CookieErr = &errcode.Error{Code: cluster.CodeNoLeader}
		return
	}
	cookie, err := r.HTTP.Cookie(console.CookieName(clusterID))
	if err != nil {
		return
	}
	r.HTTP.Header.Set("Authorization", "Bearer "+cookie.Value)
	if r.CookieErr = r.Identified(s.auth.Identify(r.Ctx, r.HTTP)); r.CookieErr != nil {
		r.Caller = s.auth.Anonymous()
	}
}

// serveConsole renders a page or carries out its form.
func (s *Server) serveConsole(ctx context.Context, r *api.Request) (any, error) {
	in := &console.Request{
		HTTP: r.HTTP, Body: r.Body, Address: addressOf(r.HTTP), Node: s.node, API: s.Handler(), Explain: statusAndText, Issuers: s.auth,
		Callers: s.cluster.GatherCallers, CookieErr: r.CookieErr,
		Login: func(name, password string) (string, error) {
			user, err := s.access.VerifyPassword(ctx, r, name, password)
			if err != nil {
				return "", err
			}
			return s.auth.LoginBrowser(ctx, user)
		},
	}
	if r.Caller.ID != 0 {
		if r.HTTP.URL.Path == console.Path+"/backup" {
			r.Writer.Header().Set("Content-Disposition", "attachment; filename=fastqueue-"+s.node.Now().UTC().Format(time.DateOnly)+".fqb")
			r.Writer.Header().Set("Cache-Control", "no-store")
			return s.cluster.DownloadBackup(ctx, r)
		}
		if err := s.consolePages.Wait(ctx, r.Caller.ID, 1); err != nil {
			return nil, &errcode.Error{Code: cluster.CodeOverloaded, Cause: err}
		}
		defer s.consolePages.Release(r.Caller.ID, 1)
		in.Caller = &r.Caller
	}
	out, err := console.Serve(r.Ctx, in)
	if err != nil || in.Caller == nil { // the login page is small, and all requests share the bytes of a file
		return out, err
	}
	return out, s.holdReadResponse(r, int64(len(out.Body)))
}

func (s *Server) replyConsole(w http.ResponseWriter, r *api.Request, out *console.Response) (response, error) {
	for name, values := range out.Header {
		w.Header()[name] = values
	}
	a := response{status: out.Status, value: page{contentType: out.Header.Get("Content-Type")}}
	s.written(r, s.respond(w, a, out.Body))
	return a, nil
}
