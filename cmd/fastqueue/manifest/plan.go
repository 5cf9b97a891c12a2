package manifest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// Change is a difference between the file and the cluster.
type Change struct {
	Action  string   `json:"action"` // create, update, replace or delete
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Details []string `json:"details,omitempty"`
}

// step makes a change. Steps with the same phase and wave run at the same time.
type step struct {
	Change
	isQuiet               bool // it changes only what the planner records
	phase, wave, parallel int
	do                    func(context.Context) error
}

// staysError is the reason why a step has not deleted something. It is no failure.
type staysError string

func (e staysError) Error() string { return string(e) }

// Plan has the changes that make a cluster match a file.
type Plan struct {
	Notes []string // differences that stay on purpose
	steps []step
}

// cluster is what the caller can see of a cluster.
type cluster struct {
	api    *client.Client
	caller admin.Caller
	can    []*fsmpb.Right
	lists  map[*kind][]object
	live   map[*kind]map[string][]object // by name, oldest first
}

func openCluster(ctx context.Context, api *client.Client) (*cluster, error) {
	caller, err := admin.New(api).Caller(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the rights of the caller: %w", err)
	}
	c := &cluster{api: api, caller: caller, lists: map[*kind][]object{}, live: map[*kind]map[string][]object{}}
	for _, text := range caller.Can {
		if right, ok := rights.Parse(text); ok {
			c.can = append(c.can, right)
		}
	}
	return c, nil
}

func (c *cluster) may(verb fsmpb.Verb, queue string) bool { return rights.MayAllow(c.can, verb, queue) }

func (c *cluster) mayRead(k *kind) bool { return !k.adminOnly || c.may(fsmpb.Verb_ADMIN, "") }

func (c *cluster) load(ctx context.Context, k *kind) (err error) {
	if c.lists[k], err = k.list(ctx, c.api); err != nil {
		return fmt.Errorf("list %s: %w", k.section, err)
	}
	c.live[k] = map[string][]object{}
	for _, o := range c.lists[k] {
		c.live[k][k.nameOf(o)] = append(c.live[k][k.nameOf(o)], o)
	}
	return nil
}

// find returns the newest object with a name, or nil.
func (c *cluster) find(k *kind, name string) object {
	if all := c.live[k][name]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// Options say how to compare a file with a cluster.
type Options struct {
	Prune  bool                // delete what the sections of the file do not have
	Getenv func(string) string // reads the variables with secrets
}

// planner is what kinds use to compare.
type planner struct {
	*cluster
	*File
	Options
	plan     Plan
	problems Problems
	token    string // of the caller
	level    uint32 // the cluster's feature level
	kind     *kind  // that is compared now

	reviewer    bool             // see isReviewer
	foreign     []string         // names of the current kind that --prune leaves to other teams
	sources     map[string]int64 // how many of the visible queues have a queue as their deathTarget
	subscribers map[string]int64 // how many of them subscribe to a topic
	members     map[string]int64 // how many of them use a limiter

	forecast *quotaForecast
	changes  map[*entry]object // the fields that planDeclared will write

	secrets map[string]string // names of API keys by their fingerprints
	needed  map[string]string // queues that something sends to after the run, and why
	spared  sync.Map          // during Apply: dead-letter queues of queues that got a message, and why they stay
}

// Plan compares the file with a cluster, and changes nothing. If the file does not fit, the error is *Problems.
func (f *File) Plan(ctx context.Context, api *client.Client, options Options) (*Plan, error) {
	c, err := openCluster(ctx, api)
	if err != nil {
		return nil, err
	}
	status, err := admin.New(api).Cluster(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the level of the cluster: %w", err)
	}
	p := &planner{cluster: c, File: f, Options: options, level: status.Level}
	for _, k := range kinds {
		switch managed := f.byName[k] != nil; {
		case managed && !c.mayRead(k):
			p.problems.Denied = true
			p.problems.add(f.starts[k], "only admins can apply %s: log in as one, or move the section to another file", k.section)
		case managed || !k.adminOnly: // queues and schedules depend on each other
			if err := c.load(ctx, k); err != nil {
				return nil, err
			}
		}
	}
	if p.token, err = api.Token(ctx); err != nil {
		return nil, err
	}
	p.reviewer = p.isReviewer()
	if p.Prune && f.byName[queues] != nil {
		p.loadNeeds()
	}
	if err := p.checkTemporaryNames(ctx); err != nil {
		return nil, err
	}
	if err := p.checkScheduleNames(ctx); err != nil {
		return nil, err
	}
	if f.byName[quotas] == nil {
		_ = c.load(ctx, quotas) // without them, the cluster still rejects what does not fit
	}
	p.forecast = forecastQuotas(p)
	p.checkQuotas(p.forecast)
	p.planDeclared()
	for _, k := range kinds {
		if f.byName[k] != nil && c.mayRead(k) {
			p.compare(k)
		}
	}
	slices.SortStableFunc(p.plan.steps, compareSteps)
	return &p.plan, p.problems.err()
}

func compareSteps(a, b step) int { return cmp.Or(a.phase-b.phase, a.wave-b.wave) }

func (p *planner) compare(k *kind) {
	p.kind = k
	for _, e := range p.sections[k] {
		k.plan(p, e)
	}
	for _, o := range p.lists[k] {
		if p.Prune && p.byName[k][k.nameOf(o)] == nil {
			k.prune(p, o)
		}
	}
	if p.Prune {
		p.noteUnpruned()
	}
}

// add adds a step for the current kind. It runs after those of lower waves.
func (p *planner) add(action, name string, details []string, wave int, do func(context.Context) error) {
	phase := slices.Index(kinds, p.kind)
	if action == "delete" {
		phase = 2*len(kinds) - phase
	}
	p.plan.steps = append(p.plan.steps, step{Change{action, p.kind.noun, name, details}, false, phase, wave, p.kind.parallel, do})
}

// versionOf returns the version that the change of an object carries. have is nil for a new quota or issuer.
func (p *planner) versionOf(have object) string {
	if have == nil && p.level >= versions.Level {
		return admin.NoVersion
	}
	return have.text("version")
}

// remove adds a step that deletes. It succeeds if the error has the code gone.
func (p *planner) remove(name, gone string, details []string, do func(context.Context) error) {
	p.add("delete", name, details, 0, func(ctx context.Context) error { return unless(do(ctx), gone) })
}

func (p *planner) note(name, format string, args ...any) {
	p.plan.Notes = append(p.plan.Notes, fmt.Sprintf("The %s %s %s.", p.kind.noun, name, fmt.Sprintf(format, args...)))
}

func (p *planner) noteOnce(sentence string) {
	if !slices.Contains(p.plan.Notes, sentence) {
		p.plan.Notes = slices.Insert(p.plan.Notes, 0, sentence) // where the next search ends at once
	}
}

// require reports a right that the caller lacks.
func (p *planner) require(at position, verb fsmpb.Verb, queue string) bool {
	if !p.may(verb, queue) {
		p.problems.Denied = true
		p.problems.add(at, "this needs the right %q, which the caller does not have", rights.Text(&fsmpb.Right{Verb: verb, Pattern: queue}))
	}
	return p.may(verb, queue)
}

func hasCode(err error, codes ...string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// Advice returns what to do after an error of Apply.
func Advice(err error) string {
	if hasCode(err, client.CodeScheduleExists, client.CodeLimitReached, client.CodeInvalid, client.CodeForbidden, client.CodeUpgradeUnfinished) {
		return "Correct the cause of this error before the next run"
	}
	return "Run the command again to finish"
}

// unless returns nil for an error with this code.
func unless(err error, code string) error {
	if hasCode(err, code) {
		return nil
	}
	return err
}

// Changes returns the changes in the order in which Apply begins them.
func (p *Plan) Changes() []Change {
	all := []Change{}
	for _, s := range p.steps {
		if !s.isQuiet {
			all = append(all, s.Change)
		}
	}
	return all
}

// Apply makes the changes and returns those that it has made. After an error, it begins no more of them.
// The error has client.CodeSettingsChanged if another caller has changed an object since the plan.
func (p *Plan) Apply(ctx context.Context) (done []Change, err error) {
	done = []Change{}
	for rest := p.steps; len(rest) > 0 && err == nil; {
		n := 1
		for n < len(rest) && compareSteps(rest[0], rest[n]) == 0 {
			n++
		}
		var made []Change
		made, err = p.applyWave(ctx, rest[:n])
		done, rest = append(done, made...), rest[n:]
	}
	return done, err
}

func (p *Plan) applyWave(ctx context.Context, steps []step) (done []Change, _ error) {
	group, failed := errgroup.WithContext(ctx) // requests under way go on, so that their outcome is known
	group.SetLimit(steps[0].parallel)
	made := make([]bool, len(steps))
	var notes sync.Mutex
	for i, s := range steps {
		group.Go(func() error {
			if failed.Err() != nil {
				return ctx.Err()
			}
			err := s.do(ctx)
			if made[i] = err == nil; made[i] {
				return nil
			}
			reason, stays := errors.AsType[staysError](err)
			if !stays {
				return fmt.Errorf("%s %s %s: %w", s.Action, s.Kind, s.Name, err)
			}
			notes.Lock()
			defer notes.Unlock()
			p.Notes = append(p.Notes, fmt.Sprintf("The %s %s stays, because %s.", s.Kind, s.Name, reason))
			return nil
		})
	}
	err := group.Wait()
	for i, s := range steps {
		if made[i] && !s.isQuiet {
			done = append(done, s.Change)
		}
	}
	return done, err
}
