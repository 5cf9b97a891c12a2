package admin

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// APIKey is a credential for programs. The keys that admins create belong to no user.
type APIKey struct {
	ID        string     `json:"id"`
	Name      string     `json:"name"`
	Can       []string   `json:"can"`           // rights, such as "receive orders-*"
	Key       string     `json:"key,omitempty"` // only for a new key
	Hint      string     `json:"hint"`          // the first characters of the key
	Created   time.Time  `json:"created,omitzero"`
	CreatedBy string     `json:"created_by"` // name of a user, who may be deleted
	Expires   *time.Time `json:"expires"`    // nil: never
	LastUsed  *time.Time `json:"last_used"`  // to the hour; nil: never
	Expired   bool       `json:"expired,omitempty"`
	SQS       bool       `json:"sqs"` // Amazon SQS clients can use it

	// Owner is the user whose rights the key has, and with whom it is deleted. It is empty for most keys.
	Owner string `json:"owner,omitempty"`

	// Fingerprint identifies the key without revealing it. UpdateAPIKey leaves it empty.
	Fingerprint string `json:"fingerprint,omitempty"`

	// Version is for APIKeyUpdate.IfVersion. Only APIKeys sets it.
	Version string `json:"version,omitzero"`

	// The same key in the form that Amazon SQS clients need. Only for a new key with SQS.
	AccessKeyID     string `json:"access_key_id,omitempty"`
	SecretAccessKey string `json:"secret_access_key,omitempty"`
}

// APIKeySettings are the settings of a new API key.
type APIKeySettings struct {
	Can           []string // the rights, such as "send orders"; required
	ExpiresInDays int      // 0: never

	// SQS adds a credential for Amazon SQS clients. Its secret follows from what the nodes store, so
	// everybody with a disk or a backup of the cluster can use it.
	SQS bool

	// Key is the key itself: "fqk_" and 32 random bytes in base64url without padding. If it is empty, the
	// node generates one.
	Key string
}

// CreateAPIKeyWith creates an API key (admins only).
func (c *Client) CreateAPIKeyWith(ctx context.Context, name string, s APIKeySettings) (APIKey, error) {
	in := struct {
		Name string   `json:"name"`
		Can  []string `json:"can,omitzero"`
		Days int      `json:"expires_in_days,omitzero"`
		SQS  bool     `json:"sqs"`
		Key  string   `json:"key,omitzero"`
	}{name, s.Can, s.ExpiresInDays, s.SQS, s.Key}
	var k APIKey
	err := c.sender.Do(ctx, apicall.Request{Method: http.MethodPost, Path: "/auth/api-keys", In: in, Out: &k})
	return k, err
}

// CreateAPIKey is CreateAPIKeyWith for a key without an SQS credential.
func (c *Client) CreateAPIKey(ctx context.Context, name string, can []string, expiresInDays int) (APIKey, error) {
	return c.CreateAPIKeyWith(ctx, name, APIKeySettings{Can: can, ExpiresInDays: expiresInDays})
}

// APIKeyUpdate has the changes of an API key. nil leaves a value unchanged.
type APIKeyUpdate struct {
	Can           []string `json:"can,omitzero"`             // replaces all rights
	ExpiresInDays *int     `json:"expires_in_days,omitzero"` // from now on; 0: never
	SQS           *bool    `json:"sqs,omitzero"`             // false revokes the SQS credential forever; true is an error

	// IfVersion is the Version that you have read. If another request has changed the key since, nothing changes,
	// and the update fails with client.CodeSettingsChanged. Empty means any version.
	IfVersion string `json:"if_version,omitzero"`
}

// UpdateAPIKey changes an API key (admins only). The key itself stays the same.
func (c *Client) UpdateAPIKey(ctx context.Context, id string, change APIKeyUpdate) (k APIKey, err error) {
	err = c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPatch, Path: "/auth/api-keys/" + url.PathEscape(id), In: change, Out: &k, Repeatable: true,
	})
	return k, err
}

// APIKeys returns the API keys that a user has created, or all keys if the name is empty (admins only).
func (c *Client) APIKeys(ctx context.Context, createdBy string) iter.Seq2[APIKey, error] {
	var query url.Values
	if createdBy != "" {
		query = url.Values{"created_by": {createdBy}}
	}
	return apicall.Pages(ctx, c.sender, "/auth/api-keys", query, func(p *struct {
		APIKeys []APIKey `json:"api_keys"`
	}) []APIKey {
		return p.APIKeys
	}, func(k APIKey) string { return k.ID })
}

// DeleteAPIKey deletes an API key, which stops working at once (admins only).
func (c *Client) DeleteAPIKey(ctx context.Context, id string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodDelete, Path: "/auth/api-keys/" + url.PathEscape(id),
	})
}
