package httpd

import (
	"context"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// tokenPair is the response to a login and a refresh.
type tokenPair struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

func (s *Server) login(ctx context.Context, r *request) (any, error) {
	var in credentials
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	user, err := s.verify(ctx, r, in.Username, in.Password)
	if err != nil {
		return nil, err
	}
	tokens, err := s.auth.Login(ctx, user)
	return tokenPair(tokens), err
}

// refreshRequest is the JSON of refresh.
type refreshRequest struct {
	Token string `json:"refresh_token"`
}

func (s *Server) refreshToken(ctx context.Context, r *request) (any, error) {
	var in refreshRequest
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := decode.Required("refresh_token", in.Token); err != nil {
		return nil, err
	}
	tokens, err := s.auth.Refresh(ctx, in.Token)
	return tokenPair(tokens), err
}

// logoutRequest is the JSON of logout.
type logoutRequest struct {
	Token string `json:"refresh_token"`
}

// logout revokes the login of a refresh token on all nodes.
func (s *Server) logout(ctx context.Context, r *request) (any, error) {
	var in logoutRequest
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	if err := decode.Required("refresh_token", in.Token); err != nil {
		return nil, err
	}
	return statement{"Logged out successfully"}, s.auth.Logout(ctx, in.Token)
}

// credentials is the JSON of requests that need a password.
type credentials struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

// check rejects missing fields.
func (c *credentials) check() error {
	if err := decode.Required("username", c.Username); err != nil {
		return err
	}
	return decode.Required("password", c.Password)
}

// named is a response with the name of the user.
type named struct {
	Username string `json:"username"`
}

// verify returns the user with this name and password. It counts the attempt and logs a wrong
// password.
func (s *Server) verify(ctx context.Context, r *request, name, password string) (*fsmpb.Principal, error) {
	user, err := s.auth.VerifyPassword(ctx, r.http, name, password)
	if err == nil || fsm.HasCode(err, auth.CodeInvalidCredentials, auth.CodeTooManyAttempts) {
		s.metrics.Attempted(auth.ByPassword, err == nil)
	}
	if fsm.HasCode(err, auth.CodeInvalidCredentials) {
		s.logWrongPassword(r, name)
	}
	return user, err
}

// logWrongPassword logs a wrong password. The name can be any text.
func (s *Server) logWrongPassword(r *request, name string) {
	ok, skipped := s.wrongPasswords.Pass(time.Now())
	if !ok {
		return
	}
	args := []any{"user", oneLine(name), "from", r.http.RemoteAddr}
	if by := r.http.Header.Values("X-Forwarded-For"); len(by) > 0 {
		args = append(args, "x_forwarded_for", oneLine(strings.Join(by, ", ")))
	}
	args = append(args, "path", r.http.URL.Path, "request_id", r.id)
	if skipped > 0 {
		args = append(args, "omitted_messages", skipped)
	}
	s.logger.Info("wrong user name or password", args...)
}

// oneLine replaces characters that could fake another value or line in the log.
func oneLine(s string) string {
	return decode.Clip(strings.Map(func(c rune) rune { // this also replaces invalid UTF-8
		if decode.IsUnseen(c) {
			return utf8.RuneError
		}
		return c
	}, s))
}
