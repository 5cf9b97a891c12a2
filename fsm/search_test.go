package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/query"
)

func (d *driver) search(c *fsmpb.SearchJobs, work int) *fsmpb.SearchResult {
	v := d.fsm.View()
	defer v.Close()
	return v.SearchQueues(&access.Caller{Can: parseRights("admin")}, c, work).GetSearch()
}

func sendBodies(queue, group string, bodies ...string) *fsmpb.Command {
	c := send(queue, len(bodies))
	for i, m := range c.GetSendMessage().Messages {
		m.Group, m.Content = group, encode(&fsmpb.Content{Body: bodies[i]})
	}
	return c
}

// churn changes the jobs of three queues at random, and knows where each one is.
type churn struct {
	*driver
	random  *rand.Rand
	queueOf map[uint64]string
	isOurs  map[uint64]bool // it has the group of the search
	changed map[uint64]bool // it was leased, moved or finished
}

// churnQueues keep finished jobs, except for the last one.
var churnQueues = []string{"a", "b", "c"}

func (c *churn) step() {
	queue, group := churnQueues[c.random.IntN(3)], []string{"", "c17", "c170"}[c.random.IntN(3)]
	numbers := slices.Sorted(maps.Keys(c.queueOf))
	action := c.random.IntN(5)
	if action == 0 || len(numbers) < 100 {
		sent := c.apply(sendBodies(queue, group, slices.Repeat([]string{"c17"}, 1+c.random.IntN(30))...))[0].GetSend()
		for number := sent.First; number < sent.First+uint64(sent.Stored); number++ {
			c.queueOf[number], c.isOurs[number] = queue, group == "c17"
		}
		return
	}
	number := numbers[c.random.IntN(len(numbers))]
	from := c.queueOf[number]
	switch action {
	case 1:
		for _, d := range c.apply(receive(queue, 5))[0].GetReceive().GetDeliveries() {
			c.changed[d.Number] = true
		}
	case 2:
		move := returnJobs(from, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: number}, Queue: queue})
		if c.apply(move)[0].GetReturn().Messages[0].Error.GetCode() == "" {
			c.queueOf[number], c.changed[number] = queue, true
		}
	case 3:
		c.apply(returnJobs(from, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: number}, Dead: true}))
	case 4:
		c.apply(eraseJob(from, number, false))
		delete(c.queueOf, number)
	}
	if other := numbers[c.random.IntN(len(numbers))]; c.queueOf[other] == "a" {
		c.apply(cancelJob("a", other))
	}
}

func TestPagesOfASearchMissNothing(t *testing.T) {
	changedAhead := 0
	for seed := range uint64(12) {
		c := &churn{newDriver(t, t.TempDir()), rand.New(rand.NewPCG(seed, 1)), map[uint64]string{}, map[uint64]bool{}, map[uint64]bool{}}
		c.apply(keepingQueue("a", 3_600), keepingQueue("b", 3_600), createQueue("c"))
		for range 60 {
			c.step()
		}
		clear(c.changed)
		request := &fsmpb.SearchJobs{Filter: &fsmpb.MessageFilter{Group: "c17"}, WithFinished: true, Limit: uint32(2 + seed)}
		if seed%3 == 0 {
			request.Filter.Group = ""
		}
		atStart, seen, last := maps.Clone(c.queueOf), map[uint64]bool{}, uint64(0)
		for more := true; more; more = request.After != 0 {
			page := c.search(request, []int{1, 300, query.MaxSearchWork, query.MaxSearchWork}[c.random.IntN(4)])
			for _, job := range page.Jobs {
				if job.Number <= last || job.Queue != c.queueOf[job.Number] || request.Filter.Group != "" && !c.isOurs[job.Number] {
					t.Fatalf("seed %d: after job %d comes {%v}, which is in %q", seed, last, job, c.queueOf[job.Number])
				}
				if seen[job.Number], last = true, job.Number; c.changed[job.Number] {
					changedAhead++
				}
			}
			request.After = page.Next
			if len(seen) < len(atStart) { // or the sends could outrun the pages
				c.step()
			}
		}
		for number := range atStart {
			if c.queueOf[number] != "" && (request.Filter.Group == "" || c.isOurs[number]) && !seen[number] {
				t.Errorf("seed %d: the pages lack job %d", seed, number)
			}
		}
		c.close()
	}
	if changedAhead < 50 {
		t.Errorf("only %d jobs have changed before their page", changedAhead)
	}
}

// Small records are packed and compressed together, and large ones are stored alone.
func TestTextIsFoundInEveryStoredForm(t *testing.T) {
	dir := t.TempDir()
	d := newDriver(t, dir)
	d.apply(createQueue("q"))
	sizes := []int{0, 100, 5_000, 20_000, 300_000}
	for _, size := range sizes {
		filler := strings.Repeat("x", size)
		d.apply(sendBodies("q", "", filler+"grüße\n", filler, filler+"y", filler+"z", "grüße\n"+filler))
		d.apply(sendBodies("q", "grüße\n", filler))
	}
	filter := &fsmpb.MessageFilter{Text: "grüße\n"}
	for _, when := range []string{"in memory", "on disk"} {
		found, peeked := 0, 0
		request, peek := &fsmpb.SearchJobs{Filter: filter, Limit: 100}, &fsmpb.PeekMessages{Queue: "q", Filter: filter, Limit: 100}
		found += len(d.search(request, query.MaxSearchWork).Jobs)
		peeked += len(d.query(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}).GetPeek().Messages)
		if found != 2*len(sizes) || peeked != found {
			t.Errorf("%s, a search finds %d jobs and a peek %d, want %d", when, found, peeked, 2*len(sizes))
		}
		d.close()
		d.open(dir)
	}
	d.close()
}

// The plain search is strings.Contains on each body.
func TestSearchesAgreeWithThePlainSearch(t *testing.T) {
	texts := []string{
		"Müller", "müller", "MÜLLER", `M\u00fcller`, "Mu\u0308ller", `"a"`, `\"a\"`, "<b>", `\u003cb\u003e`,
		"a\nb", `a\nb`, "\x00\x01", "\n", "xxM", "in the group",
	}
	dir := t.TempDir()
	d := newDriver(t, dir)
	d.apply(createQueue("q"))
	var bodies []string
	for _, size := range []int{2, 200, 20_000} { // the filler compresses well
		for _, text := range texts[:len(texts)-3] {
			bodies = append(bodies, strings.Repeat("x", size)+text)
		}
	}
	d.apply(sendBodies("q", "in the group", bodies...))
	for range 2 { // in memory, and on disk
		for _, text := range texts {
			want := slices.DeleteFunc(slices.Clone(bodies), func(b string) bool { return !strings.Contains(b, text) })
			for _, filter := range []*fsmpb.MessageFilter{{Text: text}, {Text: "x", MoreTexts: []string{text}}} {
				peek := &fsmpb.PeekMessages{Queue: "q", Filter: filter, Limit: 100}
				peeked := d.query(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}).GetPeek().Messages
				found := d.search(&fsmpb.SearchJobs{Filter: filter, Limit: 100}, query.MaxSearchWork).Jobs
				for _, jobs := range [][]*fsmpb.PeekedMessage{peeked, found} {
					hasBody := func(m *fsmpb.PeekedMessage, body string) bool {
						content := &fsmpb.Content{}
						return codec.Decode(m.Message.Content, content) == nil && content.Body == body
					}
					if !slices.EqualFunc(jobs, want, hasBody) {
						t.Errorf("{%v} finds %d jobs, which are not the %d of the plain search", filter, len(jobs), len(want))
					}
				}
			}
		}
		d.close()
		d.open(dir)
	}
	d.close()
}

func TestSearchSkipsWhatCannotMatch(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"))
	for batch := range 50 {
		c := send("q", 1_000)
		for i, m := range c.GetSendMessage().Messages {
			m.Group, m.DelayS = fmt.Sprint("c", batch*1_000+i), new(uint32(3_600))
		}
		d.apply(c)
	}
	d.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: 49_000}, Dead: true}))
	for _, filter := range []*fsmpb.MessageFilter{{Group: "c17"}, {Group: "c49999"}, {State: jobstate.Dead.Enum()}} {
		if page := d.search(&fsmpb.SearchJobs{Filter: filter, Limit: 100}, query.MaxSearchWork); len(page.Jobs) != 1 || page.Next != 0 {
			t.Errorf("the first page for {%v} has %d jobs, and the next %d", filter, len(page.Jobs), page.Next)
		}
	}
	if page := d.search(&fsmpb.SearchJobs{Filter: &fsmpb.MessageFilter{Group: "none"}, Limit: 100}, 5_000); page.Next == 0 || page.Next > 7_000 {
		t.Errorf("with the work for 5,000 jobs, a page ends at job %d", page.Next)
	}
}

func TestSearchesAndPeeksDoNotWaitForEachOther(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"))
	search := &fsmpb.Query{Op: &fsmpb.Query_SearchJobs{SearchJobs: &fsmpb.SearchJobs{Limit: 1}}}
	peek := &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Queue: "q", Limit: 1}}}
	for running, other := range map[*fsmpb.Query]*fsmpb.Query{search: peek, peek: search} {
		end := d.fsm.TurnsOf(running).Take(&fsmpb.Principal{User: 1})
		if turns := d.fsm.TurnsOf(other); !turns.TryLock() {
			t.Fatalf("{%v} waits for {%v}", other, running)
		} else {
			turns.Unlock()
		}
		if r := d.query(other); r.Error != nil {
			t.Error(r.Error)
		}
		end()
	}
}
