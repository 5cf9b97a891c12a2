package httpd

import (
	"context"
	"errors"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// newUser is the JSON of register.
type newUser struct {
	Username string `json:"username"`
	Password string `json:"password"`
	Can      rights `json:"can"`
}

// Registration is who can create users without the credential of an admin.
type Registration int

const (
	RegistrationClosed Registration = iota // nobody
	RegistrationLocal                      // clients on this machine
	RegistrationOpen                       // everyone who can reach this node
)

// isOpenTo reports whether a request needs no credential to create a user.
func (g Registration) isOpenTo(r *request) bool {
	return g == RegistrationOpen || g == RegistrationLocal && auth.IsLocal(r.http)
}

// registerUser creates a user. The request needs an admin's credential if it names the rights, or if
// registration is closed to the caller.
func (s *Server) registerUser(ctx context.Context, r *request) (any, error) {
	var in newUser
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := decode.CheckUserName(in.Username); err != nil {
		return nil, err
	}
	if err := decode.CheckNewPassword("password", in.Password); err != nil {
		return nil, err
	}
	register := &fsmpb.RegisterUser{Name: in.Username, Can: in.Can, ByAdmin: in.Can != nil || !s.registration.isOpenTo(r)}
	if in.Can == nil {
		register.Can = s.defaultRights(r)
	}
	if register.ByAdmin {
		if err := s.checkRegistrar(ctx, r, in.Username); err != nil {
			return nil, err
		}
	}
	var err error
	if register.PasswordHash, err = s.auth.HashPassword(ctx, r.http, in.Password); err != nil {
		return nil, err
	}
	_, err = r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: register}})
	return named{in.Username}, s.registrationError(r, err)
}

// checkRegistrar rejects everyone but admins before the password is hashed. The state machine
// checks the right again.
func (s *Server) checkRegistrar(ctx context.Context, r *request, name string) error {
	if !auth.HasCredential(r.http.Header) && !s.registration.isOpenTo(r) {
		return s.registrationError(r, &fsm.Error{Code: fsm.CodeForbidden})
	}
	if err := r.identified(s.auth.Identify(r.ctx, r.http)); err != nil {
		return err
	}
	return s.registrationError(r, r.verifyAdmin(ctx, "create_user", name))
}

// verifyAdmin checks the caller of a command that must not hash a password for nothing. The audit
// trail gets only the rejection here, because it records the command itself.
func (r *request) verifyAdmin(ctx context.Context, action, user string) error {
	err := r.caller.Verify(ctx, adminRight)
	if fsm.HasCode(err, fsm.CodeForbidden) {
		err = r.caller.Authorize(ctx, adminRight, action, user)
	}
	return err
}

// registrationError tells clients without the right admin that registration is closed.
func (s *Server) registrationError(r *request, err error) error {
	if !fsm.HasCode(err, fsm.CodeForbidden) || s.registration.isOpenTo(r) {
		return err
	}
	return &fsm.Error{Code: apierror.CodeRegistrationClosed, Cause: errors.Unwrap(err),
		Detail: "Registration is closed: only admins create users. Ask one, or send an admin's credential with the request."}
}

// userList is the response to GET /v1/auth/users.
type userList struct {
	Users []userView `json:"users"`
}

// userView is the JSON of a user.
type userView struct {
	Username string          `json:"username"`
	Can      rights          `json:"can"`
	Created  *wire.Timestamp `json:"created"` // null: unknown
}

func (s *Server) listUsers(ctx context.Context, r *request) (any, error) {
	p, at, read, err := s.list(r)
	if err != nil {
		return nil, err
	}
	users, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.User, bool, error) {
		result, err := read(ctx, &fsmpb.Query{
			Op: &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{After: after, Limit: limit}},
		})
		return result.GetUsers().GetUsers(), result.GetUsers().GetMore(), err
	}, (*fsmpb.User).GetName)
	if err != nil {
		return nil, err
	}
	out := userList{Users: make([]userView, 0, len(users))}
	for _, u := range users {
		out.Users = append(out.Users, userView{Username: u.GetName(), Can: u.GetCan(), Created: wire.TimestampOrNull(u.GetCreatedMs())})
	}
	return pageOf(r, p, out, next), nil
}

// userChange is the JSON of PATCH /v1/auth/users/{name}.
type userChange struct {
	Can rights `json:"can"`
}

// rightsOf is the response to it.
type rightsOf struct {
	Username string `json:"username"`
	Can      rights `json:"can"`
}

// setRights replaces the rights of a user.
func (s *Server) setRights(ctx context.Context, r *request) (any, error) {
	var in userChange
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	if in.Can == nil {
		return nil, apierror.Invalid("can", "be given: an array with all rights of the user")
	}
	name := r.param("name")
	if !decode.IsUserName(name) {
		return nil, &fsm.Error{Code: fsm.CodeUserNotFound}
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_SetRights{SetRights: &fsmpb.SetRights{Name: name, Can: in.Can}},
	})
	if err != nil {
		return nil, err
	}
	return rightsOf{Username: result.GetUser().GetName(), Can: result.GetUser().GetCan()}, nil
}

// removeUser deletes a user without the password. deleteUser needs it instead of an admin.
func (s *Server) removeUser(ctx context.Context, r *request) (any, error) {
	name := r.param("name")
	if !decode.IsUserName(name) {
		return nil, &fsm.Error{Code: fsm.CodeUserNotFound}
	}
	_, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{Name: name}}})
	return nil, err
}

// callerView is the response to GET /v1/auth/me. It has a user or an API key.
type callerView struct {
	Username string   `json:"username,omitempty"`
	APIKey   string   `json:"api_key,omitempty"`    // name
	APIKeyID string   `json:"api_key_id,omitempty"` // several keys can have the same name
	Issuer   string   `json:"issuer,omitempty"`     // that has signed the token; username then names its subject
	Can      rights   `json:"can"`
	Admins   []string `json:"admins,omitempty"` // whom to ask for more rights; not for API keys
}

func (s *Server) showCaller(ctx context.Context, r *request) (any, error) {
	result, err := r.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{Admins: true}}})
	if err != nil {
		return nil, err
	}
	c := result.GetCaller()
	if c.GetIsApiKey() {
		return callerView{APIKey: c.GetName(), APIKeyID: idOf(c.GetId()), Can: c.GetCan()}, nil
	}
	return callerView{Username: c.GetName(), Issuer: c.GetIssuer(), Can: c.GetCan(), Admins: c.GetAdmins()}, nil
}

// passwordChange is the JSON of change-password.
type passwordChange struct {
	Username string `json:"username"`
	Old      string `json:"old_password"`
	New      string `json:"new_password"`
}

func (c *passwordChange) check() error {
	if err := decode.Required("username", c.Username); err != nil {
		return err
	}
	if err := decode.Required("old_password", c.Old); err != nil {
		return err
	}
	return decode.CheckNewPassword("new_password", c.New)
}

func (s *Server) changePassword(ctx context.Context, r *request) (any, error) {
	var in passwordChange
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	principal, err := s.verify(ctx, r, in.Username, in.Old)
	if err != nil {
		return nil, err
	}
	hash, err := s.auth.HashPassword(ctx, r.http, in.New)
	if err != nil {
		return nil, err
	}
	_, err = r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_ChangePassword{ChangePassword: &fsmpb.ChangePassword{User: principal, PasswordHash: hash}},
	})
	return named{in.Username}, err
}

// passwordReset is the JSON of reset-password.
type passwordReset struct {
	Username string `json:"username"`
	New      string `json:"new_password"`
}

// resetPassword sets the password of another user. It needs an admin or the local secret of this
// node.
func (s *Server) resetPassword(ctx context.Context, r *request) (any, error) {
	var in passwordReset
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	if err := decode.Required("username", in.Username); err != nil {
		return nil, err
	}
	if err := decode.CheckNewPassword("new_password", in.New); err != nil {
		return nil, err
	}
	if !decode.IsUserName(in.Username) {
		return nil, &fsm.Error{Code: fsm.CodeUserNotFound}
	}
	reset := &fsmpb.ResetPassword{Name: in.Username}
	var err error
	if auth.HasLocalSecret(r.http) {
		reset.Local = true
		err = r.identified(s.auth.UseLocalSecret(r.http))
	} else {
		err = r.verifyAdmin(ctx, "reset_password", in.Username)
	}
	if err != nil {
		return nil, err
	}
	if reset.PasswordHash, err = s.auth.HashPassword(ctx, r.http, in.New); err != nil {
		return nil, err
	}
	if _, err = r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ResetPassword{ResetPassword: reset}}); err != nil {
		return nil, err
	}
	s.logger.Info("password reset", "user", in.Username, "by_local_secret", reset.Local, "request_id", r.id)
	return named{in.Username}, nil
}

func (s *Server) deleteUser(ctx context.Context, r *request) (any, error) {
	var in credentials
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	principal, err := s.verify(ctx, r, in.Username, in.Password)
	if err != nil {
		return nil, err
	}
	_, err = r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{User: principal}}})
	return statement{"User deleted successfully"}, err
}
