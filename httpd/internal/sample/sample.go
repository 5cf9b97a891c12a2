// Package sample chooses the jobs that the command check of every library replays before a deploy.
//
// New code usually breaks all jobs that have reached a certain place, and one job in a million can
// be there. So the choice looks at every open job, and takes the first one of each place. A place is
// a wait, if any, and a number of records. Further jobs of each place in turn fill the sample, because
// their payloads can take other branches.
package sample

import (
	"encoding/base64"
	"encoding/json/v2"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxPlaces bounds the sample if the names of waits contain data, such as "paid-4711". After that
// many places, words with digits no longer count. After twice as many, names do not count at all.
const maxPlaces = 1000

var wordWithDigit = regexp.MustCompile(`[[:alpha:]]*\d[[:alnum:]]*`)

// Count has the number of jobs that a Sample has seen, and how many of them it has taken.
type Count struct{ Seen, Taken int64 }

// Progress is what one request hands on to the next.
type Progress struct {
	Waiting, Others Count // the others have records, but do not wait
	Dead            int64 // dead jobs with records, which are only counted
	Places          map[uint64]bool
	After           *fsmpb.PeekPosition
}

// Sample chooses among the jobs that one request reads.
type Sample struct {
	Progress
	size  int64
	taken []uint64 // numbers of jobs
	spare []*spareJobs
	at    map[uint64]*spareJobs
}

// spareJobs are the further jobs of a place.
type spareJobs struct {
	count   *Count
	numbers []uint64
}

// New returns a Sample of size waiting jobs, and as many others. It continues from the result of
// Cursor, unless that is empty.
func New(size int64, cursor string) (*Sample, error) {
	s := &Sample{size: size, at: map[uint64]*spareJobs{}}
	text, err := base64.RawURLEncoding.DecodeString(cursor)
	if err == nil && cursor != "" {
		err = json.Unmarshal(text, &s.Progress)
	}
	if s.Places == nil {
		s.Places = map[uint64]bool{}
	}
	return s, err
}

// Add looks at a job that is not finished.
func (s *Sample) Add(job *fsmpb.PeekedMessage) {
	count := &s.Others
	switch {
	case job.Waiting != nil:
		count = &s.Waiting
	case job.StepCount == 0:
		return
	case job.State == fsmpb.MessageState_DEAD:
		s.Dead++
		return
	}
	count.Seen++
	place := s.placeOf(job)
	if !s.Places[place] {
		s.Places[place] = true
		s.take(job.Number, count)
		return
	}
	if s.at[place] == nil {
		s.at[place] = &spareJobs{count: count}
		s.spare = append(s.spare, s.at[place])
	}
	s.at[place].numbers = append(s.at[place].numbers, job.Number)
}

func (s *Sample) placeOf(job *fsmpb.PeekedMessage) uint64 {
	var names []string
	if wait := job.Waiting; wait != nil && len(s.Places) < 2*maxPlaces {
		names = append(slices.Clone(wait.OtherNames), wait.Name)
	}
	if len(s.Places) >= maxPlaces {
		for i, name := range names {
			names[i] = wordWithDigit.ReplaceAllString(name, "0")
		}
	}
	slices.Sort(names)
	hash := fnv.New64a()
	fmt.Fprintf(hash, "%t %d %d %q", job.Waiting != nil, job.Waiting.GetKind(), job.StepCount, names)
	return hash.Sum64()
}

func (s *Sample) take(number uint64, count *Count) {
	s.taken = append(s.taken, number)
	count.Taken++
}

// Fill completes the sample, and returns the numbers of the jobs that this request adds to it.
func (s *Sample) Fill() []uint64 {
	for len(s.spare) > 0 {
		for _, place := range s.spare {
			if place.count.Taken < s.size {
				s.take(place.numbers[0], place.count)
			}
			place.numbers = place.numbers[1:]
		}
		s.spare = slices.DeleteFunc(s.spare, func(place *spareJobs) bool { return len(place.numbers) == 0 })
	}
	return s.taken
}

// Cursor returns the progress as text, or nothing after the last job.
func (s *Sample) Cursor() (string, error) {
	if s.After == nil {
		return "", nil
	}
	text, err := json.Marshal(s.Progress)
	return base64.RawURLEncoding.EncodeToString(text), err
}
