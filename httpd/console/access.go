package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// expiresSoon is how early the page warns about an API key.
const expiresSoon = 14 * day

func (p *page) usersAndKeys() (users []*fsmpb.User, keys []*fsmpb.APIKey, err error) {
	users, err = collect(func(last *fsmpb.User) ([]*fsmpb.User, bool, error) {
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{After: last.GetName(), Limit: queryItems}}})
		return found.GetUsers().GetUsers(), found.GetUsers().GetMore(), err
	})
	if err != nil {
		return nil, nil, err
	}
	keys, err = collect(func(last *fsmpb.APIKey) ([]*fsmpb.APIKey, bool, error) {
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{After: last.GetId(), Limit: queryItems}}})
		return found.GetApiKeys().GetApiKeys(), found.GetApiKeys().GetMore(), err
	})
	return users, keys, err
}

func access(p *page) (any, error) {
	users, keys, err := p.usersAndKeys()
	if err != nil {
		return nil, err
	}
	issuers, err := p.trustedIssuers()
	if err != nil {
		return nil, err
	}
	verb, queue := cmp.Or(p.Query.Get("right"), "manage"), cmp.Or(p.Query.Get("on"), rights.AnyQueue)
	var ableUsers, ableKeys, expiring []string
	for _, u := range users {
		if rights.Allows(u.Can, verbOf(verb), queue) {
			ableUsers = append(ableUsers, u.Name)
		}
	}
	for _, k := range keys {
		if k.ExpiresMs != 0 && p.Until(k.ExpiresMs) <= 0 {
			continue
		}
		if rights.Allows(k.Can, verbOf(verb), queue) {
			ableKeys = append(ableKeys, k.Name)
		}
		if k.ExpiresMs != 0 && p.Until(k.ExpiresMs) < expiresSoon {
			expiring = append(expiring, k.Name+" expires in "+span(p.Until(k.ExpiresMs)))
		}
	}
	trail, problem, err := p.auditTable()
	return map[string]any{
		"Users": paged(p, "users", users), "Keys": paged(p, "keys", keys), "Trail": trail, "TrailProblem": problem, "Expiring": expiring,
		"Verb": verb, "On": queue, "AbleUsers": ableUsers, "AbleKeys": ableKeys, "Issuers": issuers, "AbleIssuers": ableIssuers(issuers, verb, queue),
	}, err
}

// Rights returns a list of rights as the dialogs read it.
func (p *page) Rights(can []*fsmpb.Right) string {
	var texts []string
	for _, r := range can {
		texts = append(texts, rights.Text(r))
	}
	return strings.Join(texts, ", ")
}

var rightsField = field{Name: "can", Label: "Can", Hint: "For example: send orders.*, receive emails. The verbs are look, send, receive and manage."}

func (a *action) askRights() (can []string, err error) { return splitRights(a.ask(rightsField)) }

// splitRights returns an error for an empty field, because the API would then grant its default rights.
func splitRights(text string) (can []string, err error) {
	for right := range strings.SplitSeq(text, ",") {
		if right = strings.TrimSpace(right); right != "" {
			can = append(can, right)
		}
	}
	if len(can) == 0 {
		return nil, invalid("Enter at least one right, such as: look *")
	}
	return can, nil
}

// KeyOrigin tells keys with the same name apart.
func (p *page) KeyOrigin(k *fsmpb.APIKey) string {
	return fmt.Sprintf("%s…, ID %d, created %s by %s", k.Hint, k.Id, p.Time(k.CreatedMs).Format("2 Jan 2006 15:04"), k.CreatedBy)
}

// nameKey adds to a dialog which key it is about.
func (a *action) nameKey() { a.Text += " This is the key " + a.in.Get("origin") + "." }

const defaultKeyDays = 90

var daysField = field{Name: "days", Label: "Expires after days", Type: "number", Value: strconv.Itoa(defaultKeyDays), Hint: "0 means never."}

var sqsField = field{Name: "sqs", Label: "Amazon SQS", Value: "no", Choices: []pair{
	{"no", "Only for the API of FastQueue"}, {"yes", "Also for SQS clients. Disks and backups then contain its secret"},
}}

func createKey(a *action) error {
	a.Title, a.Text, a.Button = "New key", "An API key is the credential of a program.", "Create the key"
	name := a.ask(field{Name: "name", Label: "Name"})
	can, err := a.askRights()
	body, command := object{"name": name, "can": can}, append([]string{"auth", "api-key", "create", name}, each("--can", can)...)
	if days := a.ask(daysField); days != "0" {
		body["expires_in_days"], command = integer(days), append(command, "--expires-in-days", days)
	}
	if a.ask(sqsField) == "yes" {
		body["sqs"], command = true, append(command, "--sqs")
	}
	a.sends(http.MethodPost, "/v1/auth/api-keys", body, command...)
	a.finished = func(got *reply) {
		a.Title, a.Text, a.Secret = "The key "+name, "Copy it now, because nobody can show it again. Programs read it from FASTQUEUE_API_KEY.", got.Key
		if got.AccessKeyID != "" {
			a.MoreSecrets = []pair{{"AWS_ACCESS_KEY_ID", got.AccessKeyID}, {"AWS_SECRET_ACCESS_KEY", got.SecretKey}}
		}
	}
	return err
}

// storedKey reads the API key of a dialog.
func (a *action) storedKey() (*fsmpb.APIKey, error) {
	id, err := strconv.ParseUint(a.in.Get("key"), 10, 64)
	if err != nil || id == 0 {
		return nil, &errcode.Error{Code: errcode.APIKeyNotFound}
	}
	found, err := a.page.read(&fsmpb.Query{Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{After: id - 1, Limit: 1}}})
	if keys := found.GetApiKeys().GetApiKeys(); len(keys) > 0 && keys[0].Id == id {
		return keys[0], nil
	}
	return nil, cmp.Or[error](err, &errcode.Error{Code: errcode.APIKeyNotFound})
}

// renewKey offers a number of days that does not shorten the life of a key with an expiry.
func renewKey(a *action) error {
	k, err := a.storedKey()
	if err != nil {
		return err
	}
	defer a.nameKey()
	id, name, offered, expiry := a.in.Get("key"), k.Name, defaultKeyDays, "never"
	a.Title, a.Text, a.Button = "Set an expiry for the key "+name+"?", "The key stays the same, and the days count from now.", "Set the expiry"
	if k.ExpiresMs != 0 {
		a.Title, a.Button = "Renew the key "+name+"?", "Renew "+name
		offered = max(offered, int((a.page.Until(k.ExpiresMs)+day-1)/day))
		expiry = time.UnixMilli(k.ExpiresMs).UTC().Format("2 Jan 2006 15:04 UTC")
	}
	days := a.ask(daysField.with(strconv.Itoa(offered)))
	a.done.Text = name + " never expires"
	if n, _ := integer(days).(int64); n > 0 {
		a.done.Text = name + " expires in " + count(n, "day")
	}
	form := edit{action: a, hasChanges: true}
	form.expect("expires", "Expires", expiry)
	a.updates(apiPath("auth/api-keys", id), k.SettingsVersion, object{"expires_in_days": integer(days)}, "auth", "api-key", "update", id, "--expires-in-days", days)
	return form.problem()
}

func (a *action) askNewRights(name string, stored []*fsmpb.Right) ([]string, error) {
	a.Title, a.Text = "What can "+name+" do?", "The new rights apply at once on all nodes."
	a.Button, a.done.Text = "Save the rights", "The rights of "+name+" are changed"
	form := edit{action: a}
	text, _ := form.ask(rightsField.with(a.page.Rights(stored)))
	can, err := splitRights(text)
	return can, cmp.Or(form.problem(), err)
}

func setKeyRights(a *action) error {
	k, err := a.storedKey()
	if err != nil {
		return err
	}
	defer a.nameKey()
	can, err := a.askNewRights(k.Name, k.Can)
	id := a.in.Get("key")
	a.updates(apiPath("auth/api-keys", id), k.SettingsVersion, object{"can": can}, append([]string{"auth", "api-key", "update", id}, each("--can", can)...)...)
	return err
}

func revokeKey(a *action) error {
	defer a.nameKey()
	id, name := a.in.Get("key"), a.in.Get("name")
	if a.in.Get("only") == "sqs" {
		a.Title, a.Text = "Switch SQS off for "+name+"?", "SQS clients with this key stop working at once, and other programs keep working. This cannot be undone."
		a.Button, a.Cancel, a.Danger, a.done.Text = "Switch SQS off", "Keep it", true, "SQS is off for "+name
		a.sends(http.MethodPatch, apiPath("auth/api-keys", id), object{"sqs": false}, "auth", "api-key", "update", id, "--sqs=false")
		return nil
	}
	a.Title, a.Text = "Revoke the key "+name+"?", "Programs that use it stop working at once."
	a.Button, a.Cancel, a.Danger, a.done.Text = "Revoke "+name, "Keep it", true, name+" is revoked"
	a.sends(http.MethodDelete, apiPath("auth/api-keys", id), nil, "auth", "api-key", "delete", id)
	return nil
}

func (a *action) askPassword() string {
	return a.ask(field{Name: "password", Label: "Password", Type: "password", Hint: "At least 8 characters."})
}

func createUser(a *action) error {
	name, password := a.ask(field{Name: "name", Label: "Name"}), a.askPassword()
	can, err := a.askRights()
	a.Title, a.Text, a.Button, a.done.Text = "New user", "A user is a person. The right \"admin\" allows everything.", "Create the user", name+" is created"
	a.sends(http.MethodPost, "/v1/auth/register", object{"username": name, "password": password, "can": can},
		append([]string{"auth", "create", name}, each("--can", can)...)...)
	return err
}

func setUserRights(a *action) error {
	name := a.in.Get("name")
	users, _, err := a.page.usersAndKeys()
	i := slices.IndexFunc(users, func(u *fsmpb.User) bool { return u.Name == name })
	if err != nil || i < 0 {
		return cmp.Or[error](err, &errcode.Error{Code: errcode.UserNotFound})
	}
	can, err := a.askNewRights(name, users[i].Can)
	a.updates(apiPath("auth/users", name), users[i].SettingsVersion, object{"can": can}, append([]string{"auth", "rights", name}, can...)...)
	return err
}

func resetPassword(a *action) error {
	name := a.in.Get("name")
	a.Title, a.Text, a.Button, a.done.Text = "Reset the password of "+name+"?", "This ends all logins of the user.", "Reset the password", name+" has a new password"
	a.sends(http.MethodPost, "/v1/auth/reset-password", object{"username": name, "new_password": a.askPassword()}, "auth", "reset-password", name)
	return nil
}

func changePassword(a *action) error {
	name, old := a.page.User.GetName(), a.ask(field{Name: "old", Label: "Current password", Type: "password"})
	fresh := a.ask(field{Name: "password", Label: "New password", Type: "password", Hint: "At least 8 characters."})
	a.Title, a.Text, a.Button = "Change your password?", "This ends all your logins, so you then log in again.", "Change the password"
	a.next, a.done.Text = link("/login"), "Your password is changed"
	a.sends(http.MethodPost, "/v1/auth/change-password", object{"username": name, "old_password": old, "new_password": fresh}, "auth", "change-password", name)
	return nil
}

func deleteUser(a *action) error {
	name := a.in.Get("name")
	a.Title, a.Text = "Delete the user "+name+"?", "This ends all logins of the user. API keys stay valid, unless the user owns them."
	_, keys, err := a.page.usersAndKeys()
	if err != nil {
		return err
	}
	var staying []string
	for _, k := range keys {
		if k.CreatedBy == name && k.Owner == "" {
			staying = append(staying, fmt.Sprintf("%s (ID %d)", k.Name, k.Id))
		}
	}
	if len(staying) > 0 {
		a.Text += " Replace those of the user's keys that the person may have kept: " + list(staying, "and") + "."
	}
	a.Button, a.Cancel, a.Danger, a.done.Text = "Delete "+name, "Keep the user", true, name+" is deleted"
	a.sends(http.MethodDelete, apiPath("auth/users", name), nil, "auth", "delete", name)
	return nil
}
