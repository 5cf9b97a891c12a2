package manifest

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/httpd"
)

// A cluster never loses the last user who is an admin: the caller stays one, and for a caller with the token of an issuer, the file must
// have one. The state machine checks that, too.

func userKind() *kind {
	return &kind{
		section: "users", noun: "user", adminOnly: true,
		parallel: 2, // nodes hash only a few passwords at the same time
		fields: append([]field{
			{name: "username", required: true, help: "The name of the user."},
			{name: "can", form: rightList, required: true, help: `The rights, such as "manage orders-*" or "admin".`},
		}, secretFields("password", "the first password of a new user")...),
		list: func(ctx context.Context, api *client.Client) ([]object, error) {
			return objects(admin.New(api).Users(ctx))
		},
		check: checkUser, plan: planUser, prune: pruneUser, export: exportUser,
	}
}

func checkUser(e *entry) error {
	if err := checkSecretFields(e, "password"); err != nil {
		return err
	}
	return httpd.CheckUser(e.only("username", "can").json())
}

func planUser(p *planner, e *entry) {
	have := p.find(users, e.name)
	if have == nil {
		planNewUser(p, e)
		return
	}
	if e.name == p.caller.Username && !isAdmin(e.object) {
		p.problems.add(e.at("can"), "%s is the caller and must keep the right admin: apply the file as another admin", e.name)
	}
	if p.caller.Issuer != "" && isAdmin(have) && !p.hasAdmin() {
		p.problems.add(e.at("can"), "%s must keep the right admin, because the file has no other user with it", e.name)
	}
	if _, lines := differences(users.fields, have, e.object); len(lines) > 0 {
		wave := 0
		if p.caller.Issuer != "" && isAdmin(have) { // after the new admins
			wave = 1
		}
		p.add("update", e.name, lines, wave, func(ctx context.Context) error {
			return admin.New(p.api).UpdateUser(ctx, e.name, admin.UserUpdate{Can: e.list("can"), IfVersion: p.versionOf(have)})
		})
	}
}

// isAdmin reports whether a user or a rule has the right admin.
func isAdmin(o object) bool { return slices.Contains(o.list("can"), "admin") }

// hasAdmin reports whether a user of the file is an admin.
func (p *planner) hasAdmin() bool {
	return slices.ContainsFunc(p.sections[users], func(e *entry) bool { return isAdmin(e.object) })
}

func planNewUser(p *planner, e *entry) {
	password, at, err := p.secret(e, "password")
	switch {
	case err != nil:
		p.problems.add(at, "the new user %s needs a password, but %v", e.name, err)
	case auth.CheckPassword(password) != nil:
		p.problems.add(at, "the password of %s must have %d to %d characters", e.name, auth.MinPasswordLength, auth.MaxPasswordLength)
	default:
		p.add("create", e.name, nil, 0, func(ctx context.Context) error {
			return admin.New(p.api).Register(ctx, e.name, password, e.list("can")...)
		})
	}
}

func pruneUser(p *planner, u object) {
	name := u.text("username")
	if name == p.caller.Username {
		p.note(name, "is not in the file, but stays, because it is the caller")
		return
	}
	if p.caller.Issuer != "" && isAdmin(u) && !p.hasAdmin() {
		p.note(name, "is not in the file, but stays, because the file has no user who is an admin")
		return
	}
	p.remove(name, client.CodeUserNotFound, nil, func(ctx context.Context) error { return admin.New(p.api).RemoveUser(ctx, name) })
}

func exportUser(x *exporter, u object) object {
	u["password_env"], u["can"] = x.variable("PASSWORD", u.text("username")), u.list("can")
	return u
}
