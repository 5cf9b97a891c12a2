package load

import (
	"context"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// endLogin checks that a logout or a new password revokes an access token at all nodes.
func (w *worker) endLogin(ctx context.Context) {
	s := w.newScenario(ctx, "login-")
	password := w.secret + " of " + s.name
	s.do(func(ctx context.Context, api *client.Client) error {
		return admin.New(api).Register(ctx, s.name, password)
	})
	if s.stopped {
		return
	}
	defer s.always(func(ctx context.Context, api *client.Client) error { return admin.New(api).RemoveUser(ctx, s.name) })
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
		return admin.New(api).ChangePassword(ctx, s.name, password, password+", changed")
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

func (w *worker) anyNode() *nodes.Node { return w.nodes[w.random.IntN(len(w.nodes))] }
