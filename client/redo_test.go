package client

import (
	"testing"
)

func TestRedoWithoutNamesIsNoRetry(t *testing.T) {
	node := newFakeNode(t, says(200, `{}`))
	c := newTestClient(t, node.URL)
	_, ofOne := c.Redo(t.Context(), "q", ByID("2f"), nil, ReturnOptions{})
	_, ofAll := c.RedoAll(t.Context(), "q", Filter{}, nil, TaskOptions{})
	if ofOne == nil || ofAll == nil || node.requests.Load() != 0 {
		t.Errorf("got %v and %v after %d requests", ofOne, ofAll, node.requests.Load())
	}
}
