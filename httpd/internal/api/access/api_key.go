package access

import (
	"context"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// APIKeyView is the JSON of an API key without its text.
type APIKeyView struct {
	ID        string          `json:"id"`
	Name      string          `json:"name"`
	Can       rightList       `json:"can"`
	Hint      string          `json:"hint"` // the first characters of the key
	Created   wire.Timestamp  `json:"created"`
	CreatedBy string          `json:"created_by"` // name of a user, who may be deleted
	Expires   *wire.Timestamp `json:"expires"`    // null: never
	LastUsed  *wire.Timestamp `json:"last_used"`  // to the hour; null: never
	Expired   bool            `json:"expired"`
	SQS       bool            `json:"sqs"`             // it has a credential for SQS clients
	Owner     string          `json:"owner,omitempty"` // whose rights the key has

	Fingerprint string `json:"fingerprint,omitempty"` // not after a change
	Version     string `json:"version,omitempty"`     // only in a list
}

func viewOfAPIKey(k *fsmpb.APIKey, now time.Time) APIKeyView {
	return APIKeyView{
		ID: api.FormatID(k.GetId()), Name: k.GetName(), Can: k.GetCan(), Hint: k.GetHint(),
		Created: wire.TimestampOf(k.GetCreatedMs()), CreatedBy: k.GetCreatedBy(),
		Expires: wire.TimestampOrNull(k.GetExpiresMs()), LastUsed: wire.TimestampOrNull(k.GetLastUsedMs()),
		Expired: k.GetExpiresMs() != 0 && k.GetExpiresMs() <= now.UnixMilli(), SQS: !k.GetNoSqs(), Owner: k.GetOwner(),
		Fingerprint: k.GetFingerprint(), Version: k.GetSettingsVersion(),
	}
}

// NewAPIKey is the JSON of an API key to create.
type NewAPIKey struct {
	Name string         `json:"name"`
	Can  rightList      `json:"can"`
	Days decode.Integer `json:"expires_in_days"`
	SQS  bool           `json:"sqs,case:strict"`
	Key  *string        `json:"key,case:strict"` // nil: the node generates one
}

// CreatedAPIKey is the only response that contains the key itself.
type CreatedAPIKey struct {
	Key string `json:"key"`
	APIKeyView
	AccessKeyID string `json:"access_key_id,omitempty"` // the same key in the form that SQS clients need
	Secret      string `json:"secret_access_key,omitempty"`
}

// Check validates the request, and returns after how many days the key expires.
func (in *NewAPIKey) Check() (days int64, err error) {
	name := in.Name
	if name == "" || len(name) > limits.MaxAPIKeyNameBytes || name != strings.TrimSpace(name) || strings.ContainsFunc(name, decode.IsUnseen) {
		return 0, apierror.Invalid("name", "be 1 to %d bytes without control or format characters and without spaces at its ends", limits.MaxAPIKeyNameBytes)
	}
	if in.Can == nil {
		return 0, apierror.Invalid("can", `be given: an array with the rights of the key, such as ["send orders"] or ["manage *"]`)
	}
	if err := checkKeyRights(in.Can); err != nil {
		return 0, err
	}
	return in.Days.Between("expires_in_days", 0, limits.MaxAPIKeyDays, 0)
}

// secret returns the key of the request, or else a new one. Only admins can choose a key.
func (in *NewAPIKey) secret(ctx context.Context, r *api.Request) (text string, hash []byte, hint string, err error) {
	if in.Key == nil {
		text, hash, hint = auth.NewAPIKey()
		return text, hash, hint, nil
	}
	hash, ok := auth.HashAPIKey(*in.Key)
	if !ok {
		return "", nil, "", apierror.Invalid("key", "be %s and 32 random bytes in base64url without padding", auth.APIKeyPrefix)
	}
	return *in.Key, hash, auth.APIKeyHint(*in.Key), verifyAdmin(ctx, r, "create_api_key", in.Name)
}

// CreateAPIKey answers POST /v1/auth/api-keys.
func (h *Handlers) CreateAPIKey(ctx context.Context, r *api.Request) (any, error) {
	var in NewAPIKey
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	days, err := in.Check()
	if err != nil {
		return nil, err
	}
	text, hash, hint, err := in.secret(ctx, r)
	if err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
			Name: in.Name, Hash: hash, Hint: hint, Can: in.Can, ExpiresInDays: uint32(days), NoSqs: !in.SQS,
		}},
	})
	if in.Key != nil && errcode.Has(err, errcode.Invalid) { // all other fields have been checked
		return nil, apierror.Invalid("key", "differ from all API keys that exist")
	}
	if err != nil {
		return nil, err
	}
	out := CreatedAPIKey{Key: text, APIKeyView: viewOfAPIKey(result.GetApiKey(), h.Clock.Now())}
	out.Fingerprint = access.KeyFingerprint(hash)
	if out.SQS {
		out.AccessKeyID, out.Secret = auth.AccessKey(result.GetApiKey().GetId(), hash)
	}
	return out, nil
}

// APIKeyChange is the JSON of PATCH /v1/auth/api-keys/{id}. Missing fields stay unchanged.
type APIKeyChange struct {
	Can  rightList      `json:"can"`
	Days decode.Integer `json:"expires_in_days"` // from now on; 0: never
	SQS  *bool          `json:"sqs,case:strict"` // only false

	IfVersion string `json:"if_version"`
}

// UpdateAPIKey answers PATCH /v1/auth/api-keys/{id}.
func (h *Handlers) UpdateAPIKey(ctx context.Context, r *api.Request) (any, error) {
	var in APIKeyChange
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if err := checkKeyRights(in.Can); err != nil {
		return nil, err
	}
	days, err := in.Days.Between("expires_in_days", 0, limits.MaxAPIKeyDays, 0)
	if err != nil {
		return nil, err
	}
	if in.SQS != nil && *in.SQS {
		return nil, apierror.Invalid("sqs", "be false or left out, because a revoked credential may be stolen. Create another key for SQS clients")
	}
	if err := api.CheckVersion(in.IfVersion); err != nil {
		return nil, err
	}
	id, err := apiKeyInPath(r)
	if err != nil {
		return nil, err
	}
	update := &fsmpb.UpdateAPIKey{Id: id, Can: in.Can, NoSqs: in.SQS != nil, IfVersion: in.IfVersion}
	if in.Days.Given {
		update.ExpiresInDays = proto.Uint32(uint32(days))
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateApiKey{UpdateApiKey: update}})
	if err != nil {
		return nil, err
	}
	return viewOfAPIKey(result.GetApiKey(), h.Clock.Now()), nil
}

func apiKeyInPath(r *api.Request) (uint64, error) {
	id, ok := api.ParseID(r.Param("id"))
	if !ok {
		return 0, &errcode.Error{Code: errcode.APIKeyNotFound, Detail: "API key not found: the id in the path must be a whole number, as GET /v1/auth/api-keys shows it."}
	}
	return id, nil
}

// APIKeyList is the response to GET /v1/auth/api-keys.
type APIKeyList struct {
	APIKeys []APIKeyView `json:"api_keys"`
}

// ListAPIKeys lists all keys, or with ?created_by those that a user has created.
func (h *Handlers) ListAPIKeys(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r, "created_by")
	if err != nil {
		return nil, err
	}
	if _, ok := api.ParseID(at.After); !ok && at.After != "" {
		return nil, apierror.Invalid("after", "be the id that ended the page before, a whole number")
	}
	keys, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.APIKey, bool, error) {
		id, _ := api.ParseID(after)
		result, err := read(ctx, &fsmpb.Query{
			Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{After: id, Limit: limit, CreatedBy: p.Get("created_by")}},
		})
		return result.GetApiKeys().GetApiKeys(), result.GetApiKeys().GetMore(), err
	}, func(k *fsmpb.APIKey) string { return api.FormatID(k.GetId()) })
	if err != nil {
		return nil, err
	}
	out := APIKeyList{APIKeys: make([]APIKeyView, 0, len(keys))}
	now := h.Clock.Now()
	for _, k := range keys {
		out.APIKeys = append(out.APIKeys, viewOfAPIKey(k, now))
	}
	return api.PageOf(r, p, out, next), nil
}

// DeleteAPIKey answers DELETE /v1/auth/api-keys/{id}.
func (h *Handlers) DeleteAPIKey(ctx context.Context, r *api.Request) (any, error) {
	id, err := apiKeyInPath(r)
	if err != nil {
		return nil, err
	}
	if _, err := r.Parameters(); err != nil {
		return nil, err
	}
	_, err = r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteApiKey{DeleteApiKey: &fsmpb.DeleteAPIKey{Id: id}}})
	return nil, err
}
