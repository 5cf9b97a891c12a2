package httpd

import (
	"context"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// apiKeyView is the JSON of an API key without its text.
type apiKeyView struct {
	ID        string          `json:"id"`
	Name      string          `json:"name"`
	Can       rights          `json:"can"`
	Hint      string          `json:"hint"` // the first characters of the key
	Created   wire.Timestamp  `json:"created"`
	CreatedBy string          `json:"created_by"` // name of a user, who may be deleted
	Expires   *wire.Timestamp `json:"expires"`    // null: never
	LastUsed  *wire.Timestamp `json:"last_used"`  // to the hour; null: never
	Expired   bool            `json:"expired"`
	SQS       bool            `json:"sqs"`             // it has a credential for SQS clients
	Owner     string          `json:"owner,omitempty"` // whose rights the key has

	Fingerprint string `json:"fingerprint,omitempty"` // not after a change
}

func viewOfAPIKey(k *fsmpb.APIKey, now time.Time) apiKeyView {
	return apiKeyView{
		ID: idOf(k.GetId()), Name: k.GetName(), Can: k.GetCan(), Hint: k.GetHint(),
		Created: wire.TimestampOf(k.GetCreatedMs()), CreatedBy: k.GetCreatedBy(),
		Expires: wire.TimestampOrNull(k.GetExpiresMs()), LastUsed: wire.TimestampOrNull(k.GetLastUsedMs()),
		Expired: k.GetExpiresMs() != 0 && k.GetExpiresMs() <= now.UnixMilli(), SQS: !k.GetNoSqs(), Owner: k.GetOwner(),
		Fingerprint: k.GetFingerprint(),
	}
}

// idOf returns an ID as a string, because some JSON parsers have no 64-bit integers.
func idOf(id uint64) string { return strconv.FormatUint(id, 10) }

// parseID accepts only what idOf returns.
func parseID(text string) (uint64, bool) {
	id, err := strconv.ParseUint(text, 10, 64)
	return id, err == nil && idOf(id) == text
}

// newAPIKey is the JSON of an API key to create.
type newAPIKey struct {
	Name string         `json:"name"`
	Can  rights         `json:"can"`
	Days decode.Integer `json:"expires_in_days"`
	SQS  bool           `json:"sqs,case:strict"`
	Key  *string        `json:"key,case:strict"` // nil: the node generates one
}

// createdAPIKey is the only response that contains the key itself.
type createdAPIKey struct {
	Key string `json:"key"`
	apiKeyView
	AccessKeyID string `json:"access_key_id,omitempty"` // the same key in the form that SQS clients need
	Secret      string `json:"secret_access_key,omitempty"`
}

func (in *newAPIKey) check() (days int64, err error) {
	name := in.Name
	if name == "" || len(name) > fsm.MaxAPIKeyNameBytes || name != strings.TrimSpace(name) || strings.ContainsFunc(name, decode.IsUnseen) {
		return 0, apierror.Invalid("name", "be 1 to %d bytes without control or format characters and without spaces at its ends", fsm.MaxAPIKeyNameBytes)
	}
	if in.Can == nil {
		return 0, apierror.Invalid("can", `be given: an array with the rights of the key, such as ["send orders"] or ["manage *"]`)
	}
	if err := checkKeyRights(in.Can); err != nil {
		return 0, err
	}
	return in.Days.Between("expires_in_days", 0, fsm.MaxAPIKeyDays, 0)
}

// secret returns the key of the request, or else a new one. Only admins can choose a key.
func (in *newAPIKey) secret(ctx context.Context, r *request) (text string, hash []byte, hint string, err error) {
	if in.Key == nil {
		text, hash, hint = auth.NewAPIKey()
		return text, hash, hint, nil
	}
	hash, ok := auth.HashAPIKey(*in.Key)
	if !ok {
		return "", nil, "", apierror.Invalid("key", "be %s and 32 random bytes in base64url without padding", auth.APIKeyPrefix)
	}
	return *in.Key, hash, auth.APIKeyHint(*in.Key), r.verifyAdmin(ctx, "create_api_key", in.Name)
}

func (s *Server) createAPIKey(ctx context.Context, r *request) (any, error) {
	var in newAPIKey
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	days, err := in.check()
	if err != nil {
		return nil, err
	}
	text, hash, hint, err := in.secret(ctx, r)
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
			Name: in.Name, Hash: hash, Hint: hint, Can: in.Can, ExpiresInDays: uint32(days), NoSqs: !in.SQS,
		}},
	})
	if in.Key != nil && fsm.HasCode(err, fsm.CodeInvalid) { // all other fields have been checked
		return nil, apierror.Invalid("key", "differ from all API keys that exist")
	}
	if err != nil {
		return nil, err
	}
	out := createdAPIKey{Key: text, apiKeyView: viewOfAPIKey(result.GetApiKey(), s.node.Now())}
	out.Fingerprint = fsm.KeyFingerprint(hash)
	if out.SQS {
		out.AccessKeyID, out.Secret = auth.AccessKey(result.GetApiKey().GetId(), hash)
	}
	return out, nil
}

// apiKeyChange is the JSON of PATCH /v1/auth/api-keys/{id}. Missing fields stay unchanged.
type apiKeyChange struct {
	Can  rights         `json:"can"`
	Days decode.Integer `json:"expires_in_days"` // from now on; 0: never
	SQS  *bool          `json:"sqs,case:strict"` // only false
}

func (s *Server) updateAPIKey(ctx context.Context, r *request) (any, error) {
	var in apiKeyChange
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	if err := checkKeyRights(in.Can); err != nil {
		return nil, err
	}
	days, err := in.Days.Between("expires_in_days", 0, fsm.MaxAPIKeyDays, 0)
	if err != nil {
		return nil, err
	}
	if in.SQS != nil && *in.SQS {
		return nil, apierror.Invalid("sqs", "be false or left out, because a revoked credential may be stolen. Create another key for SQS clients")
	}
	id, err := apiKeyInPath(r)
	if err != nil {
		return nil, err
	}
	update := &fsmpb.UpdateAPIKey{Id: id, Can: in.Can, NoSqs: in.SQS != nil}
	if in.Days.Given {
		update.ExpiresInDays = proto.Uint32(uint32(days))
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateApiKey{UpdateApiKey: update}})
	if err != nil {
		return nil, err
	}
	return viewOfAPIKey(result.GetApiKey(), s.node.Now()), nil
}

func apiKeyInPath(r *request) (uint64, error) {
	id, ok := parseID(r.param("id"))
	if !ok {
		return 0, &fsm.Error{Code: fsm.CodeAPIKeyNotFound, Detail: "API key not found: the id in the path must be a whole number, as GET /v1/auth/api-keys shows it."}
	}
	return id, nil
}

// apiKeyList is the response to GET /v1/auth/api-keys.
type apiKeyList struct {
	APIKeys []apiKeyView `json:"api_keys"`
}

// listAPIKeys lists all keys, or with ?created_by those that a user has created.
func (s *Server) listAPIKeys(ctx context.Context, r *request) (any, error) {
	p, at, read, err := s.list(r, "created_by")
	if err != nil {
		return nil, err
	}
	if _, ok := parseID(at.after); !ok && at.after != "" {
		return nil, apierror.Invalid("after", "be the id that ended the page before, a whole number")
	}
	keys, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.APIKey, bool, error) {
		id, _ := parseID(after)
		result, err := read(ctx, &fsmpb.Query{
			Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{After: id, Limit: limit, CreatedBy: p.Get("created_by")}},
		})
		return result.GetApiKeys().GetApiKeys(), result.GetApiKeys().GetMore(), err
	}, func(k *fsmpb.APIKey) string { return idOf(k.GetId()) })
	if err != nil {
		return nil, err
	}
	out := apiKeyList{APIKeys: make([]apiKeyView, 0, len(keys))}
	now := s.node.Now()
	for _, k := range keys {
		out.APIKeys = append(out.APIKeys, viewOfAPIKey(k, now))
	}
	return pageOf(r, p, out, next), nil
}

func (s *Server) deleteAPIKey(ctx context.Context, r *request) (any, error) {
	id, err := apiKeyInPath(r)
	if err != nil {
		return nil, err
	}
	if _, err := r.parameters(); err != nil {
		return nil, err
	}
	_, err = r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteApiKey{DeleteApiKey: &fsmpb.DeleteAPIKey{Id: id}}})
	return nil, err
}
