package access

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// rightList is a list of rights. Its JSON is an array of strings such as "receive orders-*".
type rightList []*fsmpb.Right

// UnmarshalJSONFrom implements json.UnmarshalerFrom. null is a missing field, and an empty array is not.
func (l *rightList) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	field, missing := d.StackPointer(), d.PeekKind() == 'n'
	var texts []string
	if err := decode.ReadList(d, &texts, limits.MaxRights); err != nil || missing {
		return err
	}
	*l = make(rightList, 0, len(texts))
	for _, text := range texts {
		r, ok := rights.Parse(text)
		if !ok {
			return &decode.FieldError{Field: field, Allowed: `be an array of rights, such as "look *", "send emails", "receive orders-*", "manage team-a*", "backup" or "admin"`}
		}
		*l = append(*l, r)
	}
	return nil
}

// MarshalJSONTo implements json.MarshalerTo.
func (l rightList) MarshalJSONTo(e *jsontext.Encoder) error {
	texts := make([]string, len(l))
	for i, r := range l {
		texts[i] = rights.Text(r)
	}
	return json.MarshalEncode(e, texts)
}

// defaultRights returns the rights of a new user if the request does not name them. If the caller may register without an
// admin, the user can create and share queues, so that the requests of the original API work.
func (h *Handlers) defaultRights(r *api.Request) rightList {
	if h.IsRegistrationOpen(r) {
		return rightList{{Verb: fsmpb.Verb_MANAGE, Pattern: rights.RegisteredQueues}}
	}
	return nil
}

// checkKeyRights rejects what API keys cannot have.
func checkKeyRights(can rightList) error {
	if can != nil && len(can) == 0 || slices.ContainsFunc(can, func(r *fsmpb.Right) bool { return r.Verb == fsmpb.Verb_ADMIN }) {
		return apierror.Invalid("can", "have at least one right, and not admin, which only users can have")
	}
	return nil
}
