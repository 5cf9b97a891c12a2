package admin

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// User is a user of the cluster.
type User struct {
	Username string    `json:"username"`
	Can      []string  `json:"can"` // rights, such as "manage orders-*"
	Created  time.Time `json:"created,omitzero"`
	Version  string    `json:"version,omitzero"` // Pass it to UserUpdate.IfVersion.
}

// Caller is the user, the API key or the subject of a token whose credential a client has.
type Caller struct {
	Username string   `json:"username,omitempty"`   // empty for an API key
	APIKey   string   `json:"api_key,omitempty"`    // name of the key; empty for a user
	APIKeyID string   `json:"api_key_id,omitempty"` // empty for a user
	Issuer   string   `json:"issuer,omitempty"`     // the trusted issuer of the token; Username is then ISSUER:NAME
	Can      []string `json:"can"`                  // rights, such as "manage orders-*"
	Admins   []string `json:"admins,omitempty"`     // whom to ask for more rights; empty for an API key
}

// Caller returns whose credential the client has, and what it allows.
func (c *Client) Caller(ctx context.Context) (caller Caller, err error) {
	err = c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/auth/me", Out: &caller, Repeatable: true,
	})
	return caller, err
}

// credentials is the JSON of the requests that need a password.
type credentials struct {
	Username string   `json:"username"`
	Password string   `json:"password"`
	Can      []string `json:"can,omitzero"`
}

// Register creates a user with these rights (admins only). Without rights, it also works for everyone
// if registration is open, and the node decides what the user can do. It fails with client.CodeUserExists if
// the name is taken. An empty slice that is not nil creates a user without any right (admins only).
func (c *Client) Register(ctx context.Context, username, password string, can ...string) error {
	register := apicall.Request{
		Method: http.MethodPost, Path: "/auth/register", In: credentials{username, password, can}, Anonymous: can == nil,
	}
	err := c.sender.Do(ctx, register)
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeRegistrationClosed || !c.sender.HasCredentials() {
		return err
	}
	register.Anonymous = false
	return c.sender.Do(ctx, register)
}

// ChangePassword changes the password of a user. This ends the logins of the user.
func (c *Client) ChangePassword(ctx context.Context, username, oldPassword, newPassword string) error {
	in := struct {
		Username string `json:"username"`
		Old      string `json:"old_password"`
		New      string `json:"new_password"`
	}{username, oldPassword, newPassword}
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/auth/change-password", In: in, Anonymous: true,
	})
}

// ResetPassword replaces the password of a user without the old one (admins only).
func (c *Client) ResetPassword(ctx context.Context, username, newPassword string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/auth/reset-password", In: newPasswordOf(username, newPassword),
	})
}

// ResetPasswordLocally replaces the password of a user without credentials. secret is the content
// of the file local-secret in the data directory of the node, which must run on this machine. Each
// secret works once.
func (c *Client) ResetPasswordLocally(ctx context.Context, secret, username, newPassword string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/auth/reset-password", In: newPasswordOf(username, newPassword),
		Authorization: "Local " + secret, Host: "localhost", // the node accepts only local names here
	})
}

type passwordReset struct {
	Username string `json:"username"`
	New      string `json:"new_password"`
}

func newPasswordOf(username, password string) passwordReset { return passwordReset{username, password} }

// DeleteUser deletes a user with its logins. It needs the password of the user, and RemoveUser does not.
// Queues stay, and so do API keys unless the user is their Owner.
func (c *Client) DeleteUser(ctx context.Context, username, password string) error {
	in := credentials{Username: username, Password: password}
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/auth/delete", In: in, Anonymous: true,
	})
}

// RemoveUser deletes a user with its logins (admins only). APIKeys returns the keys that the user has
// created, which keep working unless the user is their Owner.
func (c *Client) RemoveUser(ctx context.Context, username string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodDelete, Path: "/auth/users/" + url.PathEscape(username),
	})
}

// Users returns all users in the order of their names (admins only). It ends after an error.
func (c *Client) Users(ctx context.Context) iter.Seq2[User, error] {
	return apicall.Pages(ctx, c.sender, "/auth/users", nil, func(p *struct {
		Users []User `json:"users"`
	}) []User {
		return p.Users
	}, func(u User) string { return u.Username })
}

// SetRights replaces the rights of a user (admins only). The last admin must stay an admin.
func (c *Client) SetRights(ctx context.Context, username string, can []string) error {
	return c.UpdateUser(ctx, username, UserUpdate{Can: can})
}

// UserUpdate has the new rights of a user.
type UserUpdate struct {
	Can []string `json:"can"` // replaces all rights

	// IfVersion is the Version that you have read. If another request has changed the rights since, nothing changes,
	// and the update fails with client.CodeSettingsChanged. Empty means any version.
	IfVersion string `json:"if_version,omitzero"`
}

// UpdateUser is SetRights for rights that depend on what Users has returned.
func (c *Client) UpdateUser(ctx context.Context, username string, u UserUpdate) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPatch, Path: "/auth/users/" + url.PathEscape(username), In: u, Repeatable: true,
	})
}
