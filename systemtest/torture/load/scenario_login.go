package load

import (
	"context"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// endLogin checks that a logout or a new password revokes an access token at all nodes.
func (w *worker) endLogin(ctx context.Context) {
	s := w.newScenario(ctx, "login-")
	password := w.secret + " of " + s.name
	s.do(func(ctx context.Context, api *client.Client) error { return api.Register(ctx, s.name, password) })
	if s.stopped {
		return
	}
	defer s.always(func(ctx context.Context, api *client.Client) error { return api.RemoveUser(ctx, s.name) })
	var user *client.Client
	var token string
	s.do(func(ctx context.Context, _ *client.Client) (err error) {
		user, err = client.New(client.Config{URLs: []string{w.anyNode().URL()}, Username: s.name, Password: password, Transport: w.base})
		if err == nil {
			token, err = user.Token(ctx)
		}
		return err
	})
	s.do(func(ctx context.Context, api *client.Client) error {
		if w.random.IntN(2) == 0 {
			return user.Logout(ctx)
		}
		return api.ChangePassword(ctx, s.name, password, password+", changed")
	})
	for _, n := range w.nodes {
		s.expectError(client.CodeUnauthenticated, history.Revoked, func(ctx context.Context, _ *client.Client) error {
			revoked, err := client.New(client.Config{URLs: []string{n.URL()}, Token: token, Transport: w.base})
			if err == nil {
				_, err = revoked.Queue(ctx, mainQueue)
			}
			return err
		})
	}
}

// endOwnedKey checks that the API key of a user loses its rights with the user, at all nodes. It also checks that the key ends with
// the user, and does not return with the name.
func (w *worker) endOwnedKey(ctx context.Context) {
	s := w.newScenario(ctx, "owner-")
	password := w.secret + " of " + s.name
	register := func(ctx context.Context, api *client.Client) error { return api.Register(ctx, s.name, password) }
	mayBeGone := false // the scenario can stop between the removal and the second registration
	remove := func(ctx context.Context, api *client.Client) error {
		err := api.RemoveUser(ctx, s.name)
		if mayBeGone && s.stopped && hasCode(err, client.CodeUserNotFound) {
			return nil
		}
		mayBeGone = true
		return err
	}
	s.do(register)
	if s.stopped {
		return
	}
	defer s.always(remove)
	var key client.APIKey
	s.do(func(ctx context.Context, _ *client.Client) error {
		user, err := client.New(client.Config{URLs: []string{w.anyNode().URL()}, Username: s.name, Password: password, Transport: w.base})
		if err == nil {
			key, err = user.CreateAPIKey(ctx, "own", nil, 0)
		}
		return err
	})
	useAt := func(n *nodes.Node) func(context.Context, *client.Client) error {
		return func(ctx context.Context, _ *client.Client) error {
			api, err := client.New(client.Config{URLs: []string{n.URL()}, APIKey: key.Key, Transport: w.base})
			if err == nil {
				_, err = api.Queue(ctx, mainQueue)
			}
			return err
		}
	}
	s.do(useAt(w.anyNode()))
	s.do(func(ctx context.Context, api *client.Client) error {
		return api.SetRights(ctx, s.name, []string{"look nothing"})
	})
	for _, n := range w.nodes {
		s.expectError(client.CodeForbidden, history.Revoked, useAt(n))
	}
	s.do(remove)
	s.do(register)
	for _, n := range w.nodes {
		s.expectError(client.CodeUnauthenticated, history.Revoked, useAt(n))
	}
}

func (w *worker) anyNode() *nodes.Node { return w.nodes[w.random.IntN(len(w.nodes))] }
