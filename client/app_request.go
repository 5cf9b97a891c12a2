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
}
