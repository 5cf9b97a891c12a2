package httpd

import (
	"strings"
	"unicode"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// labelList returns nil if the request does not name the setting labels.
func (q *queueSettings) labelList() *fsmpb.LabelList {
	if q.labels == nil {
		return nil
	}
	return &fsmpb.LabelList{Names: *q.labels}
}

// checkLabels refuses commas and spaces, because "order, region" is meant as two names.
func checkLabels(names []string) error {
	if len(names) > fsm.MaxLabels {
		return apierror.Invalid("labels", "have at most %d names, and not %d", fsm.MaxLabels, len(names))
	}
	isSeparator := func(r rune) bool { return r == ',' || r == ' ' || !unicode.IsPrint(r) }
	for _, name := range names {
		if name == "" || len(name) > fsm.MaxLabelNameBytes || strings.ContainsFunc(name, isSeparator) {
			return apierror.Invalid("labels", "be a list of names of attributes, each of 1 to %d bytes "+
				"without commas, spaces and control characters, unlike %q", fsm.MaxLabelNameBytes, decode.Clip(name))
		}
		if strings.HasPrefix(name, "fastqueue.") {
			return apierror.Invalid("labels", "not have %q, because FastQueue itself sets such attributes", decode.Clip(name))
		}
	}
	return nil
}
