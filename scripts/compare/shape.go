package main

import (
	"cmp"
	"context"
	"time"
)

// shape is a type of load. Each caller starts its next call after the last one has returned, unless the shape has a pace.
type shape struct {
	name     string // for --shapes
	title    string
	clients  int // connections
	callers  int // goroutines that use the same connection
	messages int // messages in one call
	call     func(connection, context.Context) error

	jobs       bool // each call also waits until a worker has finished a message
	oursOnly   bool // only FastQueue is measured
	leaderOnly bool // all connections use the node that leads the queue
	burst      bool // all callers send one message at the same time after each pause
	body       int  // bytes of each body; 0 means smallBody
	pace       int  // sends per second at planned times; the latency ends at the start of the job
	queues     int  // each message goes to a random one of this many queues; 0 means 1

	slots int  // concurrency of each worker; 0 means callers
	apart bool // the nodes have zoneRoundTrip between them

	// Only FastQueue has these.
	groups     int  // each message has a random one of this many groups
	priorities int  // each message has a random one of this many priorities
	keys       bool // each message has its own key
	labels     bool // the queues index two attributes of each message
	kept       bool // each job stays with a result as large as its body

	library   string        // a program with this library makes the calls (producer.go)
	keyWindow time.Duration // if set, keys expire after this time, and results are trimmed

	// A shape with a count has the queues of an App, and each of its workers serves all of them.
	count   int  // jobs that are measured
	fill    int  // jobs that run before them
	history int  // finished jobs that all queues keep together
	workers int  // connections of workers; 0 means clients
	maxRate int  // jobs per second, or 0
	once    bool // each job has its own key, and IfExistsOnce

	jobTime time.Duration // each job takes a random time with this mean

	// See feature.go.
	beside  func(connection, context.Context) error // another client repeats this call
	backlog int                                     // jobs in the queue before the first call
	calls   int                                     // This many calls are measured. With 0, all calls within the duration are.

	subscribers int // of a topic that the calls can use
}

func (s shape) bodyBytes() int { return cmp.Or(s.body, smallBody) }

// Names of shapes that other code uses.
const (
	sendsOne       = "sends-1"
	sends256       = "sends-256"
	sends1600      = "sends-1600"
	requests256    = "requests-256"
	jobsOne        = "jobs-1"
	jobs512        = "jobs-512"
	jobsMedium     = "jobs-2k"
	jobsLarge      = "jobs-16k"
	jobsQueues     = "jobs-queues"
	jobsGroups     = "jobs-groups"
	jobsPriorities = "jobs-priorities"
	jobsKeys       = "jobs-keys"
	jobsKept       = "jobs-kept"
	jobsPaced      = "jobs-paced"
	jobsSlow       = "jobs-slow"
	jobsExpiring   = "jobs-expiring"
	jobsMemory     = "jobs-memory"
	appJobs        = "app"
	appLabels      = "app-labels"
	appMedium      = "app-2k"
	appRunning     = "app-running"
	onceJobs       = "once"
	manyWorkers    = "workers"
)

// documentedShapes returns the names of the short shapes in docs/benchmarks.md that share a cluster.
func documentedShapes() []string {
	return []string{sends1600, jobs512, jobsMedium, jobsLarge, sendsOne, jobsOne, jobsPaced, jobsSlow, sends256, requests256, jobsQueues, jobsGroups, jobsKeys, jobsKept}
}

// hasRate reports whether the rate of the shape depends on the system, and not on pauses.
func (s shape) hasRate() bool { return !s.burst && s.pace == 0 }

// shapes returns all shapes in the order of the measurement.
func shapes() []shape {
	return append([]shape{
		{name: sends1600, title: "sends, 1,600 callers in 16 clients", clients: 16, callers: 100, messages: 1, call: connection.send},
		jobsOf512(),
		{name: jobsMedium, title: "jobs of 2 KiB, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, body: mediumBody},
		{name: jobsLarge, title: "jobs of 16 KiB, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, body: largeBody},
		{name: sendsOne, title: "sends, 1 caller", clients: 1, callers: 1, messages: 1, call: connection.send},
		{name: jobsOne, title: "jobs, 1 at a time", clients: 1, callers: 1, messages: 1, call: connection.send, jobs: true},
		{name: jobsPaced, title: "send to start of job, 1,000 a second", clients: 16, callers: 32, messages: 1, jobs: true, pace: 1000},
		{name: jobsSlow, title: "send to start of job, 100 a second", clients: 16, callers: 32, messages: 1, jobs: true, pace: 100},
		{name: "sends-64", title: "sends, 64 clients", clients: 64, callers: 1, messages: 1, call: connection.send},
		{name: sends256, title: "sends, 256 clients", clients: 256, callers: 1, messages: 1, call: connection.send},
		{name: requests256, title: "sends by HTTP, 256 clients", clients: 256, callers: 1, messages: 1, call: sendRequest, oursOnly: true},
		{name: "leader-256", title: "sends, 256 clients of the leader", clients: 256, callers: 1, messages: 1, call: connection.send, oursOnly: true, leaderOnly: true},
		{name: "sends-1024", title: "sends, 1,024 clients", clients: 1024, callers: 1, messages: 1, call: connection.send},
		{name: "tens-16", title: "sends in tens, 16 clients", clients: 16, callers: 1, messages: ten, call: connection.sendTen},
		{name: "burst-1000", title: "bursts of 1,000 sends after a pause", clients: 1000, callers: 1, messages: 1, call: connection.send, oursOnly: true, burst: true},
		{name: jobsQueues, title: "jobs in 100 queues, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, queues: 100},
		{name: jobsGroups, title: "jobs in 1,000 groups, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, oursOnly: true, groups: 1000},
		{name: jobsPriorities, title: "jobs with 3 priorities, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, oursOnly: true, priorities: 3},
		{name: jobsKeys, title: "jobs with keys, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, oursOnly: true, keys: true},
		{name: jobsKept, title: "jobs with kept results, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, oursOnly: true, kept: true},
		{name: "producers-go", title: "64 producers in Go", clients: 1, callers: producers, messages: 1, call: connection.send, oursOnly: true},
		{name: "producers-typescript", title: "64 producers in TypeScript", oursOnly: true, library: typeScript},
		{name: "producers-asyncio", title: "64 producers in Python, asyncio", oursOnly: true, library: pythonAsync},
		{name: "producers-threads", title: "64 producers in Python, threads", oursOnly: true, library: pythonThreads},
		{name: "producers-java", title: "64 producers in Java", oursOnly: true, library: java},
		{name: "zones-paced", title: "2 ms apart: send to start, 300 a second", clients: 2, callers: 32, messages: 1, jobs: true, pace: 300, apart: true},
		{name: "zones-16", title: "2 ms apart: jobs, 16 at a time", clients: 16, callers: 1, slots: 32, messages: 1, call: connection.send, jobs: true, apart: true},
		{name: jobsMemory, title: "new nodes, 100 jobs a second", clients: 16, callers: 32, messages: 1, jobs: true, pace: 100},
		{name: jobsExpiring, title: "jobs with expiring keys and results", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true, oursOnly: true, keys: true, kept: true},
		{name: appJobs, title: "App: 20 job types, 500,000 kept jobs", clients: 4, callers: 128, messages: 1, call: connection.send, jobs: true, oursOnly: true,
			workers: 4, slots: 64, queues: 20, history: 500_000, fill: 550_000, count: 450_000},
		{name: appLabels, title: "App: the same with two labels", clients: 4, callers: 128, messages: 1, call: connection.send, jobs: true, oursOnly: true,
			workers: 4, slots: 64, queues: 20, history: 500_000, fill: 550_000, count: 450_000, labels: true},
		{name: appMedium, title: "App: bodies of 2 KiB, 150,000 kept jobs", clients: 4, callers: 128, messages: 1, call: connection.send, jobs: true, oursOnly: true,
			workers: 4, slots: 64, queues: 20, body: mediumBody, history: 150_000, fill: 170_000, count: 130_000},
		{name: appRunning, title: "App: 10,000 running jobs", clients: 4, callers: 2500, messages: 1, call: connection.send, jobs: true, oursOnly: true,
			workers: 4, slots: 1000, queues: 20, jobTime: time.Second, history: 100_000, fill: 120_000, count: 100_000},
		{name: onceJobs, title: "jobs that run once for a key", clients: 4, callers: 128, messages: 1, call: connection.send, jobs: true, oursOnly: true,
			workers: 4, slots: 64, once: true, history: 1_000_000, fill: 20_000, count: 60_000},
		{name: manyWorkers, title: "2,000 workers, up to 1,000 jobs a second", clients: 4, callers: 16, messages: 1, call: connection.send, jobs: true, oursOnly: true,
			workers: 2000, slots: 1, maxRate: 1000, fill: 2000, count: 10_000},
	}, featureShapes()...)
}

// jobsOf512 is also used with ready messages.
func jobsOf512() shape {
	return shape{name: jobs512, title: "jobs, 512 at a time", clients: 16, callers: 32, messages: 1, call: connection.send, jobs: true}
}
