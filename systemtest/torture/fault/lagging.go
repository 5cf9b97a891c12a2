package fault

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/netns"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// In these faults, a follower still answers small requests, but cannot confirm new writes.

// smallMTU is less than the 1,500 bytes that the nodes assume.
const smallMTU = 1_400

// wrongMTU drops the large packets to a follower, and tells no sender. Every second injection also
// drops those from the follower.
type wrongMTU struct {
	kind
	w          *testNetwork
	injections int
}

func newWrongMTU(w *testNetwork) Fault {
	const about = "packets of more than 1,400 bytes do not reach a follower"
	return &wrongMTU{kind: kind{"wrong-mtu", about, Needs{Root: true}, defaultMaxOutage}, w: w}
}

// Prepare implements Preparer.
func (f *wrongMTU) Prepare(_ context.Context, s *Scene) (func() error, error) {
	return f.w.prepare(s, true)
}

// Inject implements Fault.
func (f *wrongMTU) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	leader, follower, err := leaderAndFollower(ctx, s)
	if err != nil {
		return Evidence{}, err
	}
	incoming := netns.Rule{MTU: smallMTU}
	outgoing := []netns.Rule{{}, incoming}[f.injections%2]
	f.injections++
	before := f.w.network.Total()
	defer f.w.clear()
	e, err := s.inject(ctx, func() error {
		f.w.network.SetAround(f.w.space(follower), outgoing, incoming)
		return nil
	})
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	// The follower is fine until a large log entry comes, and a slow load may not have written one.
	if err := sendBallast(ctx, leader, 1); err != nil {
		return e, err
	}
	err = testTolerance(ctx, s, &e, time.Now(), followersFirst(s.Cluster, leader, follower))
	dropped := f.w.network.Total().Sub(before).TooLarge
	e.Details = fmt.Sprintf("%d large packets of %s dropped in %s",
		dropped, follower.Name, time.Since(e.At).Round(time.Second))
	e.Effective = e.Effective && dropped > 0
	if err != nil {
		return e, err
	}
	return e, endLag(ctx, s, f.w, leader)
}

// The backlog of slowCatchUp needs 40 seconds on its link. That outlasts noticeTime, watchTime and
// the longest outage together.
const (
	catchUpSpeed    = 4 * oneMegabit
	catchUpMessages = 40 * catchUpSpeed / ballastBytes
)

// slowCatchUp kills a follower, which later has much to fetch over a slow link.
type slowCatchUp struct {
	kind
	w *testNetwork
}

func newSlowCatchUp(w *testNetwork) Fault {
	const about = "a follower is down while 20 MB arrive, and then catches up at 4 Mbit/s"
	return slowCatchUp{kind{"slow-catch-up", about, Needs{Root: true}, defaultMaxOutage}, w}
}

// Prepare implements Preparer.
func (f slowCatchUp) Prepare(_ context.Context, s *Scene) (func() error, error) {
	return f.w.prepare(s, true)
}

// Inject implements Fault.
func (f slowCatchUp) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	leader, follower, err := leaderAndFollower(ctx, s)
	if err != nil {
		return Evidence{}, err
	}
	e, err := s.inject(ctx, follower.Kill)
	if err != nil {
		return e, err
	}
	e.Details = follower.Name + " is down"
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	if err := sendBallast(ctx, leader, catchUpMessages); err != nil {
		return e, err
	}
	vital := followersFirst(s.Cluster, leader, follower)
	if err := testTolerance(ctx, s, &e, e.injected, vital); err != nil {
		return e, err
	}

	before := f.w.network.Total()
	defer f.w.clear()
	f.w.network.SetAround(f.w.space(follower), netns.Rule{}, netns.Rule{BytesPerSecond: catchUpSpeed})
	if err := follower.Start(); err != nil {
		return e, err
	}
	err = testTolerance(ctx, s, &e, time.Now(), vital)
	late := f.w.network.Total().Sub(before).Late
	e.Details = fmt.Sprintf("%s was down, and then got %d packets over a slow link", follower.Name, late)
	e.Effective = e.Effective && late >= minBadPackets
	if err != nil {
		return e, err
	}
	return e, endLag(ctx, s, f.w, leader)
}

const (
	ballastQueue = "ballast"
	ballastBytes = 200_000 // of each message
)

// sendBallast creates a queue with large messages, which do not compress.
func sendBallast(ctx context.Context, through *nodes.Node, messages int) error {
	api := through.API()
	if _, err := api.CreateQueue(ctx, ballastQueue, client.QueueSettings{}); err != nil {
		return fmt.Errorf("create queue %s: %w", ballastQueue, err)
	}
	noise := make([]byte, base64.StdEncoding.DecodedLen(ballastBytes))
	for range messages {
		rand.Read(noise)
		message := client.Message{Body: base64.StdEncoding.EncodeToString(noise)}
		if _, err := api.Send(ctx, ballastQueue, message); err != nil {
			return fmt.Errorf("send to %s: %w", ballastQueue, err)
		}
	}
	return nil
}

// endLag repairs the network, waits until the follower has caught up, and deletes the ballast.
func endLag(ctx context.Context, s *Scene, w *testNetwork, leader *nodes.Node) error {
	if err := w.heal(ctx, s); err != nil {
		return err
	}
	if err := awaitFullTolerance(ctx, s); err != nil {
		return err
	}
	return leader.API().DeleteQueue(ctx, ballastQueue)
}
