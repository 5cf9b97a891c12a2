package api

import (
	"errors"
	"strconv"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// FormatID returns an ID as a string, because some JSON parsers have no 64-bit integers.
func FormatID(id uint64) string { return strconv.FormatUint(id, 10) }

// ParseID accepts only what FormatID returns.
func ParseID(text string) (uint64, bool) {
	id, err := strconv.ParseUint(text, 10, 64)
	return id, err == nil && FormatID(id) == text
}

// CheckVersion checks the field if_version. An empty one is no condition, because reads have no version during an upgrade.
func CheckVersion(text string) error {
	if text != "" && !versions.IsValid(text) {
		return apierror.Invalid("if_version", "be the version that a read has returned, or %s for a new quota or issuer", versions.None)
	}
	return nil
}

// Sentence replaces an error of the API with the text that a client would get.
func Sentence(err error) error {
	if e, ok := errors.AsType[*errcode.Error](err); ok {
		_, _, text := apierror.Explain(e)
		return errors.New(text)
	}
	return err
}

// Statement is a response that only confirms the request.
type Statement struct {
	Message string `json:"message"`
}

// AdminRight is the right admin, for handlers that check it themselves because their requests are
// neither commands nor queries.
var AdminRight = &fsmpb.Right{Verb: fsmpb.Verb_ADMIN}

// SetIfGiven stores a field that the request has.
func SetIfGiven[T any](field, given *T) {
	if given != nil {
		*field = *given
	}
}
