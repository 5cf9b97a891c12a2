package access

import (
	"context"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// TokenPair is the response to a login and a refresh.
type TokenPair struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// Login answers POST /v1/auth/login.
func (h *Handlers) Login(ctx context.Context, r *api.Request) (any, error) {
	var in Credentials
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	user, err := h.VerifyPassword(ctx, r, in.Username, in.Password)
	if err != nil {
		return nil, err
	}
	tokens, err := h.Auth.Login(ctx, user)
	return TokenPair(tokens), err
}

// RefreshRequest is the JSON of refresh.
type RefreshRequest struct {
	Token string `json:"refresh_token"`
}

// RefreshToken answers POST /v1/auth/refresh.
func (h *Handlers) RefreshToken(ctx context.Context, r *api.Request) (any, error) {
	var in RefreshRequest
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if err := decode.Required("refresh_token", in.Token); err != nil {
		return nil, err
	}
	tokens, err := h.Auth.Refresh(ctx, in.Token)
	return TokenPair(tokens), err
}

// LogoutRequest is the JSON of logout.
type LogoutRequest struct {
	Token string `json:"refresh_token"`
}

// Logout revokes the login of a refresh token on all nodes.
func (h *Handlers) Logout(ctx context.Context, r *api.Request) (any, error) {
	var in LogoutRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if err := decode.Required("refresh_token", in.Token); err != nil {
		return nil, err
	}
	return api.Statement{Message: "Logged out successfully"}, h.Auth.Logout(ctx, in.Token)
}

// Credentials is the JSON of requests that need a password.
type Credentials struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

// check rejects missing fields.
func (c *Credentials) check() error {
	if err := decode.Required("username", c.Username); err != nil {
		return err
	}
	return decode.Required("password", c.Password)
}

// NamedUser is a response with the name of the user.
type NamedUser struct {
	Username string `json:"username"`
}

// VerifyPassword returns the user with this name and password. It counts the attempt and logs a wrong
// password.
func (h *Handlers) VerifyPassword(ctx context.Context, r *api.Request, name, password string) (*fsmpb.Principal, error) {
	user, err := h.Auth.VerifyPassword(ctx, r.HTTP, name, password)
	if err == nil || errcode.Has(err, auth.CodeInvalidCredentials, auth.CodeTooManyAttempts) {
		h.Metrics.Attempted(auth.ByPassword, err == nil)
	}
	if errcode.Has(err, auth.CodeInvalidCredentials) {
		h.logWrongPassword(r, name)
	}
	return user, err
}

// logWrongPassword logs a wrong password. The name can be any text.
func (h *Handlers) logWrongPassword(r *api.Request, name string) {
	ok, skipped := h.wrongPasswords.Pass(time.Now())
	if !ok {
		return
	}
	args := []any{"user", oneLine(name), "from", r.HTTP.RemoteAddr}
	if by := r.HTTP.Header.Values("X-Forwarded-For"); len(by) > 0 {
		args = append(args, "x_forwarded_for", oneLine(strings.Join(by, ", ")))
	}
	args = append(args, "path", r.HTTP.URL.Path, "request_id", r.ID)
	if skipped > 0 {
		args = append(args, "omitted_messages", skipped)
	}
	h.Logger.Info("wrong user name or password", args...)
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
