package auth

import (
	"strconv"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestTokenCacheKeepsRecentTokens(t *testing.T) {
	c := newTokenCache(3)
	keys := &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{Id: "k", Secret: []byte("s")}}}
	now := time.UnixMilli(0)
	for i := range 3 {
		c.put(keys, strconv.Itoa(i), Claims{User: uint64(i), Expires: now.Add(time.Minute)})
	}
	if _, ok := c.get(keys, "0", now); !ok {
		t.Fatal("0 is not there")
	}
	c.put(keys, "3", Claims{User: 3, Expires: now.Add(time.Minute)})
	c.put(keys, "3", Claims{User: 3, Expires: now.Add(time.Minute)})
	for text, want := range map[string]bool{"0": true, "1": false, "2": true, "3": true} {
		if got, ok := c.get(keys, text, now); ok != want || ok && strconv.Itoa(int(got.User)) != text {
			t.Errorf("%s: %+v, %v", text, got, ok)
		}
	}
	if len(c.recent.Keys()) != 3 || c.recent.Len() != 3 {
		t.Errorf("%d entries, %d in order", len(c.recent.Keys()), c.recent.Len())
	}
	if _, ok := c.get(keys, "0", now.Add(time.Minute)); ok {
		t.Error("an expired token is still good")
	}
	changed := &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{Id: "k", Secret: []byte("other")}}}
	if _, ok := c.get(changed, "0", now); ok {
		t.Error("a token is good under other keys")
	}
	c.put(changed, "4", Claims{})
	if len(c.recent.Keys()) != 1 || c.recent.Len() != 1 {
		t.Errorf("%d entries, %d in order after the keys changed", len(c.recent.Keys()), c.recent.Len())
	}
}

func TestAPIKeyCacheReportsTheFirstUseOfAnHour(t *testing.T) {
	var c apiKeyCache
	start := time.Unix(0, 0)
	for minute, first := range map[int]bool{0: true, 59: false, 60: true} {
		c = apiKeyCache{}
		if minute > 0 {
			c.use([]byte("a"), 7, start)
		}
		if got := c.use([]byte("a"), 7, start.Add(time.Duration(minute)*time.Minute)); got != first {
			t.Errorf("after %d minutes: %v", minute, got)
		}
		if got := c.id([]byte("a")); got != 7 {
			t.Errorf("the ID is %d", got)
		}
	}
	c.forget([]byte("a"))
	if c.id([]byte("a")) != 0 || !c.use([]byte("a"), 7, start) {
		t.Error("the key is not forgotten")
	}
	for i := range 2 * maxCachedAPIKeys {
		c.use([]byte(strconv.Itoa(i)), 1, start)
	}
	if len(c.known) > maxCachedAPIKeys {
		t.Errorf("%d keys", len(c.known))
	}
}
