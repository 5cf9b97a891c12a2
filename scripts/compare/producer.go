package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// producers is the number of concurrent sends in one process.
const producers = 64

// Values of shape.library.
const (
	typeScript    = "typescript"
	pythonAsync   = "asyncio"
	pythonThreads = "threads"
	java          = "java"
)

// startProducer starts a program in which PRODUCERS tasks send BODY to QUEUE, until the program is killed or a
// send fails. It inherits only PATH, so that the settings of the user cannot lead it to another cluster.
func (l *load) startProducer(f *fastQueue) (*process, error) {
	dir := filepath.Join(f.dir, l.shape.name)
	env := []string{"-i", "PATH=" + os.Getenv("PATH"), "XDG_CONFIG_HOME=" + dir,
		"FASTQUEUE_URL=" + f.urls[(l.leader+1)%f.size], "FASTQUEUE_API_KEY=" + f.key,
		fmt.Sprint("PRODUCERS=", producers), "QUEUE=" + f.queues[0], "BODY=" + randomText(smallBody)}
	return startProcess(dir, nil, "env", slices.Concat(env, f.producers[l.shape.library])...)
}

// measureProducer measures how fast the program of a library fills the queue. It has no latencies.
func (l *load) measureProducer(ctx context.Context) (figure, error) {
	f := l.system.(*fastQueue)
	p, err := l.startProducer(f)
	if err != nil {
		return figure{}, err
	}
	defer p.kill()
	err = await(ctx, "producer", []*process{p}, func(ctx context.Context) error {
		q, err := f.admin.Queue(ctx, f.queues[0])
		if err == nil && q.MessageCount == 0 {
			return errors.New("the queue is empty")
		}
		return err
	})
	if err != nil {
		return figure{}, err
	}
	sleepUntil(ctx, time.Now().Add(l.warmUp))
	measured, err := l.watchProducer(ctx, f, p)
	select {
	case <-p.ended:
		return figure{}, fmt.Errorf("the producer exited; its last output:\n%s", p.logEnd())
	default:
		return measured, err
	}
}

func (l *load) watchProducer(ctx context.Context, f *fastQueue, p *process) (figure, error) {
	servers, serversErr := newMeter(f.processes())
	producer, producerErr := newMeter([]*process{p})
	writtenBefore, diskErr := l.disk.written()
	if err := errors.Join(serversErr, producerErr, diskErr); err != nil {
		return figure{}, err
	}
	servers.logIndex = func() (uint64, error) { return f.logIndex(ctx) }
	var failed error
	sample := func() (messages int64, cpu time.Duration) {
		q, queueErr := f.admin.Queue(ctx, f.queues[0])
		cpu, cpuErr := producer.used()
		failed = errors.Join(failed, queueErr, cpuErr)
		return q.MessageCount, cpu
	}
	var sent float64
	var clientCPU time.Duration
	s, err := servers.observe(func() {
		first, cpuBefore := sample()
		sleepUntil(ctx, time.Now().Add(l.duration))
		last, cpu := sample()
		sent, clientCPU = float64(last-first), cpu-cpuBefore
	})
	written, diskErr := l.disk.written()
	if err := errors.Join(err, failed, diskErr); err != nil {
		return figure{}, err
	}
	if sent == 0 {
		return figure{}, fmt.Errorf("the producer sent nothing for %s", l.duration)
	}
	return figure{
		Rate:      sent / s.elapsed.Seconds(),
		ServerCPU: time.Duration(float64(s.server) / sent * 1e6),
		ClientCPU: time.Duration(float64(clientCPU) / sent * 1e6),
		Anonymous: s.anonymous,
		Resident:  s.resident,
		Written:   float64(written-writtenBefore) / sent,
		Entries:   float64(s.entries) / sent,
	}, nil
}
