//go:build long

package client_test

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

func TestQueueIsEnsuredWithAnyRight(t *testing.T) {
	c := newProxied(t)
	for _, right := range []string{"send orders", "receive orders"} {
		key := checked(admin.New(c.admin).CreateAPIKey(t.Context(), strings.Fields(right)[0], []string{right}, 0))
		if _, err := c.client(client.Config{APIKey: key.Key}).EnsureQueue(t.Context(), "orders", client.QueueSettings{}); err != nil {
			t.Errorf("%s: %v", right, err)
		}
	}
}
