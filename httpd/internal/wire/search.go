package wire

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math"
	"net/url"
	"strconv"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/internal/input"
)

// SearchOf validates the parameters of a search. An empty one is an error, because a missing value
// must not widen the search.
func SearchOf(p url.Values) (*fsmpb.SearchJobs, error) {
	c := &fsmpb.SearchJobs{Prefix: p.Get("prefix"), Queue: p.Get("queue"), Count: p.Get("count") == "true", Limit: defaultPeek}
	switch {
	case p.Has("prefix") && !decode.IsQueueName(c.Prefix):
		return nil, apierror.Invalid("prefix", "be the start of a queue name, %s", decode.QueueNameRule)
	case p.Has("queue") && (!decode.IsQueueName(c.Queue) || p.Has("prefix")):
		return nil, apierror.Invalid("queue", "be given without prefix, and be %s", decode.QueueNameRule)
	case p.Has("group") && !input.IsLabel(p.Get("group"), limits.MaxGroupBytes):
		return nil, apierror.Invalid("group", "be 1 to %d bytes of printable text", limits.MaxGroupBytes)
	case p.Has("count") && !c.Count && p.Get("count") != "false":
		return nil, apierror.Invalid("count", "be true or false")
	case p.Has("limit") && c.Count:
		return nil, apierror.Invalid("limit", "not be given with count, which stops at %d jobs", limits.MaxCounted)
	case p.Has("limit"):
		limit, err := strconv.ParseUint(p.Get("limit"), 10, 32)
		if err != nil || limit < 1 || limit > limits.MaxReceive {
			return nil, apierror.Invalid("limit", "be a whole number from 1 to %d", limits.MaxReceive)
		}
		c.Limit = uint32(limit)
	}
	var counted uint32
	if p.Has("after") {
		position, ok := ReadCursor(p.Get("after"))
		if ok = ok && len(position) == searchCursorBytes; ok {
			c.After, counted = binary.BigEndian.Uint64(position), binary.BigEndian.Uint32(position[8:])
		}
		if !ok || c.After > math.MaxInt64 || counted >= limits.MaxCounted {
			return nil, apierror.Invalid("after", "be the next of an earlier response")
		}
	}
	if c.Count {
		c.Limit = limits.MaxCounted - counted
	}
	return c, setFilter(c, p)
}

// setFilter validates the parameters filter and group.
func setFilter(c *fsmpb.SearchJobs, p url.Values) (err error) {
	filter := &MessageFilter{State: new(AnyState)}
	if p.Has("filter") {
		filter = &MessageFilter{}
		err := decode.Strict([]byte(p.Get("filter")), filter)
		if errcode.Has(err, apierror.CodeInvalidJSON) { // its text is about a body
			return apierror.Invalid("filter", `be one JSON object without repeated names, such as {"State": "dead"}`)
		} else if err != nil {
			return err
		}
	}
	if p.Has("group") && filter.Group != nil {
		return apierror.Invalid("group", "not be given with the MessageGroupId of filter")
	} else if p.Has("group") {
		filter.Group = new(p.Get("group"))
	}
	c.WithFinished = filter.State == nil || *filter.State == AnyState
	c.Filter, err = filter.encode()
	return err
}

// searchCursorBytes is the size of a job's number and of the jobs counted so far.
const searchCursorBytes = 8 + 4

// SearchCursor returns the next of a page, or nothing if the search is complete.
func SearchCursor(number uint64, counted uint32) string {
	if number == 0 {
		return ""
	}
	return Cursor(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, number), counted))
}

// Cursor encodes a position with a checksum, because a damaged cursor would silently skip jobs.
func Cursor(position []byte) string {
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(position, crc32.ChecksumIEEE(position)))
}

// ReadCursor returns the position of a Cursor.
func ReadCursor(text string) (position []byte, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) <= crc32.Size {
		return nil, false
	}
	position = b[:len(b)-crc32.Size]
	return position, crc32.ChecksumIEEE(position) == binary.BigEndian.Uint32(b[len(position):])
}

// CountedJobs is the response to a search with count.
type CountedJobs struct {
	Counts map[string]map[string]uint32 `json:"counts"` // by queue and state
	Next   string                       `json:"next,omitempty"`
	More   bool                         `json:"more,omitzero"`
}

// CountsOf returns the response for one page of a count.
func CountsOf(c *fsmpb.SearchJobs, found *fsmpb.SearchResult) CountedJobs {
	out, total := CountedJobs{Counts: map[string]map[string]uint32{}}, limits.MaxCounted-c.Limit
	for _, one := range found.GetCounts() {
		if out.Counts[one.Queue] == nil {
			out.Counts[one.Queue] = map[string]uint32{}
		}
		out.Counts[one.Queue][StateName(one.State)] = one.Count
		total += one.Count
	}
	if total < limits.MaxCounted {
		out.Next = SearchCursor(found.GetNext(), total)
	} else {
		out.More = found.GetNext() != 0
	}
	return out
}
