package main

import "fmt"

// countedTable shows the shapes with a count.
func countedTable(r *results) *table {
	t := &table{text: 2}
	t.add("", "", "jobs/s", "CPU µs/job: nodes", "leader", "follower", "client", "state MB/node")
	for _, s := range r.shapes {
		for _, c := range r.contenders {
			f, measured := r.figure(s.name, c.name)
			if !measured || s.count == 0 {
				continue
			}
			// Seconds for a million jobs are microseconds for one.
			t.add(s.title, c.title, thousands(f.Rate), thousands(f.ServerCPU.Seconds()),
				thousands(f.LeaderCPU.Seconds()), thousands(f.FollowerCPU.Seconds()),
				thousands(f.ClientCPU.Seconds()), megabytes(f.State))
		}
	}
	return t
}

func idleTable(r *results) *table {
	t := &table{text: 1}
	t.add("CPU time", "all workers, each second", "nodes, for a list of the workers")
	for _, c := range r.contenders {
		if f, measured := r.figure(manyWorkers, c.name); measured {
			t.add(c.title, milliseconds(f.IdleCPU), milliseconds(f.ListCPU))
		}
	}
	return t
}

// appHeadline returns the README's paragraph about the shape "app", if it was measured.
func appHeadline(r *results) string {
	for _, c := range r.ours() {
		if f, measured := r.figure(appJobs, c.name); measured {
			return fmt.Sprintf("The chart shows jobs that are not kept. With the queue settings of `App`, "+
				"20 job types and 500,000 kept jobs, FastQueue runs a steady **%s jobs a second**.\n\n",
				thousands(f.Rate))
		}
	}
	return ""
}
