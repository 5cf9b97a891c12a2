package netns

import (
	"context"
	"encoding/binary"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// arrival is the number of a packet and its delivery time.
type arrival struct {
	number uint32
	after  time.Duration
}

// inPipe runs f with a pipe in virtual time. arrived returns the deliveries so far.
func inPipe(t *testing.T, f func(t *testing.T, p *pipe, arrived func() []arrival)) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var got []arrival
		p := newPipe(func(b []byte) {
			got = append(got, arrival{binary.BigEndian.Uint32(b), time.Since(began)})
		}, func([]byte) { t.Error("a packet was returned") }, 1, 1)
		ctx, cancel := context.WithCancel(t.Context())
		go p.run(ctx)
		f(t, p, func() []arrival {
			synctest.Wait()
			p.mu.Lock()
			defer p.mu.Unlock()
			return slices.Clone(got)
		})
		cancel()
	})
}

const packetBytes = 100

func (p *pipe) sendNumbered(n int) {
	packet := make([]byte, packetBytes)
	for i := range n {
		binary.BigEndian.PutUint32(packet, uint32(i))
		p.send(packet) // the pipe must not keep these bytes
	}
}

func numbers(as []arrival) (ns []uint32) {
	for _, a := range as {
		ns = append(ns, a.number)
	}
	return ns
}

func TestPipeDeliversImmediatelyInOrder(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		p.sendNumbered(100)
		got := arrived()
		if len(got) != 100 || !slices.IsSorted(numbers(got)) || got[99].after != 0 {
			t.Errorf("arrived: %v", got)
		}
		if c := p.counters(); c != (Flow{Packets: 100, Bytes: 100 * packetBytes}) {
			t.Errorf("counted %+v", c)
		}
	})
}

func TestPipeDropsPacketsAboveTheMTU(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		p.set(Rule{MTU: packetBytes})
		p.sendNumbered(2)
		p.set(Rule{MTU: packetBytes - 1})
		p.sendNumbered(3)
		if got, c := arrived(), p.counters(); len(got) != 2 || c.TooLarge != 3 {
			t.Errorf("arrived: %v, counted %+v", got, c)
		}
	})
}

func TestPipeDelaysInOrder(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		p.set(Rule{Delay: time.Second})
		p.sendNumbered(100)
		if got := arrived(); len(got) != 0 {
			t.Errorf("arrived immediately: %v", got)
		}
		time.Sleep(time.Second)
		got := arrived()
		if len(got) != 100 || !slices.IsSorted(numbers(got)) || got[0].after != time.Second || got[99].after != time.Second {
			t.Errorf("arrived: %v", got)
		}
		if c := p.counters(); c.Late != 100 || c.Overtaken != 0 {
			t.Errorf("counted %+v", c)
		}
	})
}

func TestPipeReordersByJitter(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		p.set(Rule{Jitter: time.Second})
		p.sendNumbered(100)
		time.Sleep(time.Second)
		got := numbers(arrived())
		if len(got) != 100 || slices.IsSorted(got) {
			t.Errorf("arrived: %v", got)
		}
		if c := p.counters(); c.Overtaken == 0 {
			t.Errorf("counted %+v", c)
		}
	})
}

func TestPacketsDoNotWaitForEarlierOnes(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		p.set(Rule{Delay: time.Hour})
		p.sendNumbered(1)
		p.set(Rule{Delay: time.Second})
		p.sendNumbered(2)
		time.Sleep(time.Second)
		if got := arrived(); len(got) != 2 {
			t.Errorf("arrived: %v", got)
		}
	})
}

func TestSeedDeterminesLostAndDuplicatedPackets(t *testing.T) {
	fates := func() (got []uint32) {
		inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
			p.set(Rule{Loss: 0.2, Double: 0.1})
			p.sendNumbered(1000)
			got = numbers(arrived())
			c := p.counters()
			if c.Lost < 100 || c.Lost > 300 || c.Doubled < 40 || c.Doubled > 160 {
				t.Errorf("counted %+v", c)
			}
			if c.Packets != 1000-c.Lost+c.Doubled || len(got) != int(c.Packets) {
				t.Errorf("%d arrived, counted %+v", len(got), c)
			}
		})
		return got
	}
	if !slices.Equal(fates(), fates()) {
		t.Error("the same seed affected other packets")
	}
}

func TestPipeLimitsBandwidth(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		const rate = 10 * packetBytes
		p.set(Rule{BytesPerSecond: rate})
		p.sendNumbered(2000)
		c := p.counters()
		if kept := uint64(maxQueuedBytes/packetBytes + 1); c.Late != kept || c.Overflowed != 2000-kept {
			t.Errorf("counted %+v, want %d kept", c, kept)
		}
		time.Sleep(time.Minute)
		if got := arrived(); len(got) != 600 || got[0].after != 100*time.Millisecond {
			t.Errorf("%d packets arrived in a minute", len(got))
		}
	})
}

func TestCutDropsLatePackets(t *testing.T) {
	inPipe(t, func(t *testing.T, p *pipe, arrived func() []arrival) {
		p.set(Rule{Delay: time.Second})
		p.sendNumbered(10)
		p.set(Rule{Cut: true})
		p.sendNumbered(5)
		time.Sleep(time.Minute)
		if got := arrived(); len(got) != 0 {
			t.Errorf("arrived: %v", got)
		}
		p.set(Rule{})
		p.sendNumbered(1)
		if got := arrived(); len(got) != 1 {
			t.Errorf("arrived after the cut: %v", got)
		}
		if c := p.counters(); c.Cut != 15 || c.Packets != 1 {
			t.Errorf("counted %+v", c)
		}
	})
}
