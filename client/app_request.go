package client

import (
	"context"
	"net/http"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func init() {
	apphook.Post = func(ctx context.Context, c any, path string, in, out any, expect string) error {
		request := call{method: http.MethodPost, path: path, in: in, out: out, expect: expect, repeatable: true}
		return c.(*Client).do(ctx, request)
	}
	apphook.Deploy = func(ctx context.Context, c, request any) (apphook.Deployed, error) {
		return c.(*Client).deploy(ctx, request)
	}
	apphook.SendInBatches = func(ctx context.Context, c any, queue string, messages any) (any, error) {
		return c.(*Client).sendInBatches(ctx, queue, messages.([]Message))
	}
}

// deploy lets the node make the cluster match some declarations.
func (c *Client) deploy(ctx context.Context, request any) (result apphook.Deployed, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: "/deployments", in: request, out: &result, expect: `"changes"`, repeatable: true})
	return result, err
}
