package apicall

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// pageSize is the largest number of items in a page.
const pageSize = 1000

// Pages returns the items of a list, which it requests page by page. items returns the items of a
// page, and key the value after which the next page begins. It ends after an error.
func Pages[P, T any](
	ctx context.Context, s Sender, path string, query url.Values, items func(*P) []T, key func(T) string,
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		q := url.Values{"limit": {strconv.Itoa(pageSize)}}
		maps.Copy(q, query)
		for {
			var page P
			var header http.Header
			err := s.Do(ctx, Request{
				Method: http.MethodGet, Path: path + "?" + q.Encode(), Out: &page, Header: &header, Repeatable: true,
			})
			if err != nil {
				var none T
				yield(none, err)
				return
			}
			list := items(&page)
			for _, item := range list {
				if !yield(item, nil) {
					return
				}
			}
			if len(list) == 0 || !hasNext(header) {
				return
			}
			q.Set("after", key(list[len(list)-1]))
		}
	}
}

// hasNext reports whether there is another page. It ignores the address in the header, which may be
// wrong behind a proxy.
func hasNext(header http.Header) bool {
	return slices.ContainsFunc(header.Values("Link"), func(link string) bool { return strings.Contains(link, `rel="next"`) })
}
