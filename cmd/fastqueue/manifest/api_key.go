package manifest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd"
)

const day = 24 * time.Hour

func apiKeyKind() *kind {
	return &kind{
		section: "api_keys", noun: "API key", adminOnly: true, parallel: 16,
		fields: append([]field{
			{name: "name", required: true, help: "The name of the key."},
			{name: "can", form: rightList, required: true, help: `The rights, such as "receive orders-*".`},
			{name: "expires_in_days", form: number, max: limits.MaxAPIKeyDays, initial: int64(0), help: "Days from the creation of the key. 0 means never."},
			{name: "sqs", form: toggle, initial: false, ownRule: true, help: "Whether the key has a credential for Amazon SQS clients. Without this field, a new key has none."},
		}, secretFields("key", "the key itself")...),
		list: listAPIKeys, check: checkAPIKey, plan: planAPIKey, prune: pruneAPIKey, export: exportAPIKey,
	}
}

// listAPIKeys leaves out the keys that users own. They have no rights of their own, and end with their owners.
func listAPIKeys(ctx context.Context, api *client.Client) ([]object, error) {
	all, err := objects(admin.New(api).APIKeys(ctx, ""))
	for _, k := range all {
		if k["expires"] != nil {
			k["expires_in_days"] = max(1, daysBetween(timeIn(k, "created"), timeIn(k, "expires")))
		}
	}
	return slices.DeleteFunc(all, func(k object) bool { return k.text("owner") != "" }), err
}

func timeIn(k object, name string) time.Time {
	t, _ := time.Parse(time.RFC3339, k.text(name)) // package client has written it
	return t
}

func daysBetween(from, to time.Time) int64 { return int64(to.Sub(from).Round(day) / day) }

func checkAPIKey(e *entry) error {
	if err := checkSecretFields(e, "key"); err != nil {
		return err
	}
	return httpd.CheckAPIKey(e.only("name", "can").json())
}

// planAPIKey finds the key of an entry by its name. Names can repeat in a cluster, and then the secret decides. Without one, the
// newest key is meant.
func planAPIKey(p *planner, e *entry) {
	named, have := p.live[apiKeys][e.name], p.find(apiKeys, e.name)
	key, at, err := p.secret(e, "key")
	if _, absent := errors.AsType[absentError](err); err != nil && (!absent || have == nil) {
		p.problems.add(at, "the API key %s needs its secret, but %v", e.name, err)
		return
	}
	if key = strings.TrimSpace(key); err == nil {
		fingerprint, ok := p.checkKey(e, key, at)
		if !ok {
			return
		}
		i := slices.IndexFunc(named, func(k object) bool { return k.text("fingerprint") == fingerprint })
		if i < 0 {
			planNewAPIKey(p, e, key, at)
			return
		}
		have = named[i]
	}
	planAPIKeyUpdate(p, e, have)
	for _, other := range named {
		switch {
		case other.text("id") == have.text("id"):
		case p.Prune && key != "":
			pruneAPIKey(p, other)
		default:
			p.note(e.name, "has the ID %s. The key with the same name and the ID %s stays as it is", have.text("id"), other.text("id"))
		}
	}
}

// checkKey returns the fingerprint of a secret that has the right form and belongs to no other name.
func (p *planner) checkKey(e *entry, key string, at position) (fingerprint string, ok bool) {
	hash, ok := auth.HashAPIKey(key)
	if !ok {
		p.problems.add(at, "the secret of the API key %s does not have the form of a generated one. Create it with: "+
			`echo "%s$(openssl rand -base64 32 | tr '+/' '-_' | tr -d =)"`, e.name, auth.APIKeyPrefix)
		return "", false
	}
	if p.secrets == nil {
		p.secrets = map[string]string{}
		for _, k := range p.lists[apiKeys] {
			p.secrets[k.text("fingerprint")] = k.text("name")
		}
	}
	fingerprint = access.KeyFingerprint(hash)
	if other := p.secrets[fingerprint]; other != "" && other != e.name {
		p.problems.add(at, "the API key %s has the same secret as %s: each name needs its own", e.name, other)
		return "", false
	}
	p.secrets[fingerprint] = e.name
	return fingerprint, true
}

func planNewAPIKey(p *planner, e *entry, key string, at position) {
	old := p.live[apiKeys][e.name]
	if len(old) > 1 {
		p.problems.add(at, "%d API keys have the name %s, and none has this secret: delete those that it replaces with `fastqueue auth api-key delete`",
			len(old), e.name)
		return
	}
	action, details := "create", []string(nil)
	if len(old) == 1 {
		_, details = differences(apiKeys.fields, old[0], e.object)
		action, details = "replace", append(details, "the secret changes, and the old one stops working")
	}
	p.add(action, e.name, details, 0, func(ctx context.Context) error {
		for _, k := range old { // first, so that a run that fails in between does not leave the old secret valid forever
			if err := unless(admin.New(p.api).DeleteAPIKey(ctx, k.text("id")), client.CodeAPIKeyNotFound); err != nil {
				return err
			}
		}
		_, err := admin.New(p.api).CreateAPIKeyWith(ctx, e.name, admin.APIKeySettings{
			Can: e.list("can"), ExpiresInDays: int(e.number("expires_in_days")), SQS: e.on("sqs"), Key: key,
		})
		return err
	})
}

func planAPIKeyUpdate(p *planner, e *entry, have object) {
	changes, lines := differences(apiKeys.fields, have, e.object)
	if days := changes.number("expires_in_days"); days > 0 { // the API counts from now
		days = daysBetween(time.Now(), timeIn(have, "created").Add(time.Duration(days)*day))
		if changes["expires_in_days"] = min(days, limits.MaxAPIKeyDays); days < 1 {
			p.problems.add(e.at("expires_in_days"), "the API key %s is already about as old as that, or older: give more days or a new secret", e.name)
		}
	}
	if _, changed := changes["expires_in_days"]; have.on("expired") && !changed {
		p.note(e.name, "has expired. Give it a new secret, or raise expires_in_days")
	}
	switch sqs, given := e.object["sqs"].(bool); {
	case sqs && !have.on("sqs"):
		p.problems.add(e.at("sqs"), "the API key %s exists without an SQS credential, and cannot get one: give it a new secret", e.name)
	case given && !sqs && have.on("sqs"): // it cannot be undone, so a missing field does not mean it
		changes["sqs"], lines = false, append(lines, "sqs: true -> false")
	}
	if len(changes) == 0 {
		return
	}
	p.add("update", e.name, lines, 0, func(ctx context.Context) (err error) {
		u := admin.APIKeyUpdate{IfVersion: p.versionOf(have)}
		if err = changes.copyTo(&u); err == nil {
			_, err = admin.New(p.api).UpdateAPIKey(ctx, have.text("id"), u)
		}
		return err
	})
}

// pruneAPIKey cannot delete the caller, because API keys are never admins.
func pruneAPIKey(p *planner, k object) {
	p.remove(k.text("name"), client.CodeAPIKeyNotFound, []string{fmt.Sprint("ID ", k["id"])}, func(ctx context.Context) error {
		return admin.New(p.api).DeleteAPIKey(ctx, k.text("id"))
	})
}

func exportAPIKey(x *exporter, k object) object {
	switch name, id := k.text("name"), k.text("id"); {
	case k.on("expired"):
		x.note("The API key %s (ID %s) is left out, because it has expired.", name, id)
	case x.find(apiKeys, name).text("id") != id:
		x.note("The API key %s (ID %s) is left out, because a newer key has the same name.", name, id)
	default:
		k["key_env"] = x.variable("API_KEY", name)
		return k
	}
	return nil
}
