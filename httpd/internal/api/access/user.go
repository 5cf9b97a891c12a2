package access

import (
	"context"
	"errors"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// NewUser is the JSON of register.
type NewUser struct {
	Username string    `json:"username"`
	Password string    `json:"password"`
	Can      rightList `json:"can"`
}

// RegisterUser creates a user. The request needs an admin's credential if it names the rights, or if
// registration is closed to the caller.
func (h *Handlers) RegisterUser(ctx context.Context, r *api.Request) (any, error) {
	var in NewUser
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if err := decode.CheckUserName(in.Username); err != nil {
		return nil, err
	}
	if err := decode.CheckNewPassword("password", in.Password); err != nil {
		return nil, err
	}
	register := &fsmpb.RegisterUser{Name: in.Username, Can: in.Can, ByAdmin: in.Can != nil || !h.IsRegistrationOpen(r)}
	if in.Can == nil {
		register.Can = h.defaultRights(r)
	}
	if register.ByAdmin {
		if err := h.checkRegistrar(ctx, r, in.Username); err != nil {
			return nil, err
		}
	}
	var err error
	if register.PasswordHash, err = h.Auth.HashPassword(ctx, r.HTTP, in.Password); err != nil {
		return nil, err
	}
	_, err = r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: register}})
	return NamedUser{in.Username}, h.registrationError(r, err)
}

// checkRegistrar rejects everyone but admins before the password is hashed. The state machine
// checks the right again.
func (h *Handlers) checkRegistrar(ctx context.Context, r *api.Request, name string) error {
	if !auth.HasCredential(r.HTTP.Header) && !h.IsRegistrationOpen(r) {
		return h.registrationError(r, &errcode.Error{Code: errcode.Forbidden})
	}
	if err := r.Identified(h.Auth.Identify(r.Ctx, r.HTTP)); err != nil {
		return err
	}
	return h.registrationError(r, verifyAdmin(ctx, r, "create_user", name))
}

// verifyAdmin checks the caller of a command that must not hash a password for nothing. The audit
// trail gets only the rejection here, because it records the command itself.
func verifyAdmin(ctx context.Context, r *api.Request, action, user string) error {
	err := r.Caller.Verify(ctx, api.AdminRight)
	if errcode.Has(err, errcode.Forbidden) {
		err = r.Caller.Authorize(ctx, api.AdminRight, action, user)
	}
	return err
}

// registrationError tells clients without the right admin that registration is closed.
func (h *Handlers) registrationError(r *api.Request, err error) error {
	if !errcode.Has(err, errcode.Forbidden) || h.IsRegistrationOpen(r) {
		return err
	}
	return &errcode.Error{Code: apierror.CodeRegistrationClosed, Cause: errors.Unwrap(err),
		Detail: "Registration is closed: only admins create users. Ask one, or send an admin's credential with the request."}
}

// UserList is the response to GET /v1/auth/users.
type UserList struct {
	Users []UserView `json:"users"`
}

// UserView is the JSON of a user.
type UserView struct {
	Username string          `json:"username"`
	Can      rightList       `json:"can"`
	Created  *wire.Timestamp `json:"created"` // null: unknown
	Version  string          `json:"version,omitempty"`
}

// ListUsers answers GET /v1/auth/users.
func (h *Handlers) ListUsers(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	users, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.User, bool, error) {
		result, err := read(ctx, &fsmpb.Query{
			Op: &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{After: after, Limit: limit}},
		})
		return result.GetUsers().GetUsers(), result.GetUsers().GetMore(), err
	}, (*fsmpb.User).GetName)
	if err != nil {
		return nil, err
	}
	out := UserList{Users: make([]UserView, 0, len(users))}
	for _, u := range users {
		out.Users = append(out.Users, UserView{
			Username: u.GetName(), Can: u.GetCan(), Created: wire.TimestampOrNull(u.GetCreatedMs()), Version: u.GetSettingsVersion(),
		})
	}
	return api.PageOf(r, p, out, next), nil
}

// UserChange is the JSON of PATCH /v1/auth/users/{name}.
type UserChange struct {
	Can       rightList `json:"can"`
	IfVersion string    `json:"if_version"`
}

// UserRights is the response to PATCH /v1/auth/users/{name}.
type UserRights struct {
	Username string    `json:"username"`
	Can      rightList `json:"can"`
}

// SetRights replaces the rights of a user.
func (h *Handlers) SetRights(ctx context.Context, r *api.Request) (any, error) {
	var in UserChange
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if in.Can == nil {
		return nil, apierror.Invalid("can", "be given: an array with all rights of the user")
	}
	if err := api.CheckVersion(in.IfVersion); err != nil {
		return nil, err
	}
	name := r.Param("name")
	if !decode.IsUserName(name) {
		return nil, &errcode.Error{Code: errcode.UserNotFound}
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_SetRights{SetRights: &fsmpb.SetRights{Name: name, Can: in.Can, IfVersion: in.IfVersion}},
	})
	if err != nil {
		return nil, err
	}
	return UserRights{Username: result.GetUser().GetName(), Can: result.GetUser().GetCan()}, nil
}

// RemoveUser deletes a user without the password. DeleteUser needs it instead of an admin.
func (h *Handlers) RemoveUser(ctx context.Context, r *api.Request) (any, error) {
	name := r.Param("name")
	if !decode.IsUserName(name) {
		return nil, &errcode.Error{Code: errcode.UserNotFound}
	}
	_, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{Name: name}}})
	return nil, err
}

// CallerView is the response to GET /v1/auth/me. It has a user or an API key.
type CallerView struct {
	Username string    `json:"username,omitempty"`
	APIKey   string    `json:"api_key,omitempty"`    // name
	APIKeyID string    `json:"api_key_id,omitempty"` // several keys can have the same name
	Issuer   string    `json:"issuer,omitempty"`     // that has signed the token; username then names its subject
	Can      rightList `json:"can"`
	Admins   []string  `json:"admins,omitempty"` // whom to ask for more rights; not for API keys
}

// ShowCaller answers GET /v1/auth/me.
func (h *Handlers) ShowCaller(ctx context.Context, r *api.Request) (any, error) {
	result, err := r.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{Admins: true}}})
	if err != nil {
		return nil, err
	}
	c := result.GetCaller()
	if c.GetIsApiKey() {
		return CallerView{APIKey: c.GetName(), APIKeyID: api.FormatID(c.GetId()), Can: c.GetCan()}, nil
	}
	return CallerView{Username: c.GetName(), Issuer: c.GetIssuer(), Can: c.GetCan(), Admins: c.GetAdmins()}, nil
}

// PasswordChange is the JSON of change-password.
type PasswordChange struct {
	Username string `json:"username"`
	Old      string `json:"old_password"`
	New      string `json:"new_password"`
}

func (c *PasswordChange) check() error {
	if err := decode.Required("username", c.Username); err != nil {
		return err
	}
	if err := decode.Required("old_password", c.Old); err != nil {
		return err
	}
	return decode.CheckNewPassword("new_password", c.New)
}

// ChangePassword answers POST /v1/auth/change-password.
func (h *Handlers) ChangePassword(ctx context.Context, r *api.Request) (any, error) {
	var in PasswordChange
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	principal, err := h.VerifyPassword(ctx, r, in.Username, in.Old)
	if err != nil {
		return nil, err
	}
	hash, err := h.Auth.HashPassword(ctx, r.HTTP, in.New)
	if err != nil {
		return nil, err
	}
	_, err = r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_ChangePassword{ChangePassword: &fsmpb.ChangePassword{User: principal, PasswordHash: hash}},
	})
	return NamedUser{in.Username}, err
}

// PasswordReset is the JSON of reset-password.
type PasswordReset struct {
	Username string `json:"username"`
	New      string `json:"new_password"`
}

// ResetPassword sets the password of another user. It needs an admin or the local secret of this
// node.
func (h *Handlers) ResetPassword(ctx context.Context, r *api.Request) (any, error) {
	var in PasswordReset
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if err := decode.Required("username", in.Username); err != nil {
		return nil, err
	}
	if err := decode.CheckNewPassword("new_password", in.New); err != nil {
		return nil, err
	}
	if !decode.IsUserName(in.Username) {
		return nil, &errcode.Error{Code: errcode.UserNotFound}
	}
	reset := &fsmpb.ResetPassword{Name: in.Username}
	var err error
	if auth.HasLocalSecret(r.HTTP) {
		reset.Local = true
		err = r.Identified(h.Auth.UseLocalSecret(r.HTTP))
	} else {
		err = verifyAdmin(ctx, r, "reset_password", in.Username)
	}
	if err != nil {
		return nil, err
	}
	if reset.PasswordHash, err = h.Auth.HashPassword(ctx, r.HTTP, in.New); err != nil {
		return nil, err
	}
	if _, err = r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ResetPassword{ResetPassword: reset}}); err != nil {
		return nil, err
	}
	h.Logger.Info("password reset", "user", in.Username, "by_local_secret", reset.Local, "request_id", r.ID)
	return NamedUser{in.Username}, nil
}

// DeleteUser answers POST /v1/auth/delete.
func (h *Handlers) DeleteUser(ctx context.Context, r *api.Request) (any, error) {
	var in Credentials
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	principal, err := h.VerifyPassword(ctx, r, in.Username, in.Password)
	if err != nil {
		return nil, err
	}
	_, err = r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{User: principal}}})
	return api.Statement{Message: "User deleted successfully"}, err
}
