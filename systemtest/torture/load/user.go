package load

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// account is a user of the load. All its clients share one login, which the first of them renews after 15 minutes.
// Otherwise hundreds of them would log in at the same moment, and the checks of their passwords would time out.
type account struct {
	name, password string

	mu     sync.Mutex // held during a renewal
	tokens client.Tokens
	issued []string // all tokens so far
}

func newAccount(name, password, token string) *account {
	return &account{name: name, password: password, tokens: client.Tokens{Access: token}, issued: []string{token}}
}

// Update implements client.TokenStore.
func (a *account) Update(_ context.Context, renew func(client.Tokens) (client.Tokens, error)) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	tokens, err := renew(a.tokens)
	if err == nil && tokens != a.tokens {
		a.tokens, a.issued = tokens, append(a.issued, tokens.Access, tokens.Refresh)
	}
	return err
}

// with adds the credentials of the user to a configuration.
func (a *account) with(c client.Config) client.Config {
	c.Username, c.Password, c.Tokens = a.name, a.password, a
	return c
}

func (a *account) secrets() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append(slices.Clone(a.issued), a.password)
}

// makeUsers registers the users of the load. The first one is the admin.
func (l *Load) makeUsers(ctx context.Context) error {
	l.users = []*account{newAccount("admin", nodes.AdminPassword, l.cluster.Token())}
	asAdmin, err := l.cluster.NewClient(l.users[0].with(client.Config{URLs: l.urls(0)}))
	if err != nil {
		return err
	}
	for i := 1; i < l.o.Users; i++ {
		u := &account{name: fmt.Sprintf("worker-%d", i), password: fmt.Sprintf("%s of user %d", l.secret, i)}
		api, err := l.cluster.NewClient(u.with(client.Config{URLs: l.urls(i)}))
		if err != nil {
			return err
		}
		if err := admin.New(asAdmin).Register(ctx, u.name, u.password, "manage *"); err != nil {
			return fmt.Errorf("register %s: %w", u.name, err)
		}
		if err := api.Login(ctx); err != nil {
			return fmt.Errorf("log in as %s: %w", u.name, err)
		}
		l.users = append(l.users, u)
	}
	return nil
}
