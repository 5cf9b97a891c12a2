package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// serve performs the handshake, reads the preamble and passes the connection to its service.
func (p *Port) serve(raw net.Conn) {
	defer p.unidentified.remove(raw)
	if err := p.track(raw); err != nil {
		p.opts.Logger.Debug("cannot set up a connection", "remote", raw.RemoteAddr(), "error", err)
		closeQuietly(raw)
		return
	}
	conn := tls.Server(raw, p.serverConfig())
	pre, err := p.open(conn)
	if err != nil {
		p.logRejection(raw.RemoteAddr(), pre, err)
		closeQuietly(conn)
		p.forget(raw)
		return
	}
	if pre.service == serviceStanding { // the caller can be a copy, so its process stays unknown
		tellStanding(conn, p.opts.Standing())
		closeQuietly(conn)
		p.forget(raw)
		return
	}
	if pre.service != serviceJoin { // a joining node has not sent its proof yet
		p.unidentified.remove(raw)
	}
	if pre.service == serviceRPC {
		p.ips.remember(pre.sender, p.addressOf(pre.sender), raw.RemoteAddr(), false)
	}
	p.dispatch(p.newMemberConn(conn, pre.sender), pre.service)
}

func (p *Port) logRejection(remote net.Addr, pre preamble, err error) {
	var r *rejection
	if errors.As(err, &r) {
		p.warn("connection rejected", "remote", remote, "service", pre.service, "sender", pre.sender, "reason", r.text)
		return
	}
	p.opts.Logger.Debug("connection ended before its preamble", "remote", remote, "error", err)
}

// warn logs what anybody who can reach the port may cause, at a limited rate.
func (p *Port) warn(text string, args ...any) { p.rejectedLog.Log(p.opts.Logger.Warn, text, args...) }

// open performs the handshake and answers the preamble. It reads nothing after the preamble.
func (p *Port) open(conn *tls.Conn) (preamble, error) {
	ctx, cancel := context.WithTimeout(p.ctx, openTimeout)
	defer cancel()
	if err := conn.SetDeadline(time.Now().Add(openTimeout)); err != nil {
		return preamble{}, fmt.Errorf("set deadline: %w", err)
	}
	if err := conn.HandshakeContext(ctx); err != nil {
		return preamble{}, fmt.Errorf("TLS handshake: %w", err)
	}
	pre, err := readPreamble(conn)
	var r *rejection
	if err != nil && !errors.As(err, &r) {
		return pre, err
	}
	if r == nil {
		r = p.check(conn, pre)
	}
	if r != nil {
		return pre, errors.Join(r, writeAnswer(conn, r))
	}
	return pre, errors.Join(writeAnswer(conn, nil), conn.SetDeadline(time.Time{}))
}

// check validates a preamble. Only members learn anything about the cluster.
func (p *Port) check(conn *tls.Conn, pre preamble) *rejection {
	switch pre.service {
	case serviceJoin:
		return p.checkJoin(pre)
	case serviceDismiss:
		return p.checkSuccessor(conn)
	case serviceRaft, serviceRPC, serviceAppend, serviceStanding:
	default:
		return reject("%s is not known here", pre.service)
	}
	cluster := p.cluster.Load().(string)
	if cluster == "" || p.opts.Authorize == nil {
		return reject("this node belongs to no cluster yet")
	}
	if err := provesID(conn.ConnectionState(), pre.sender); err != nil {
		return reject("%v", err)
	}
	p.identify(conn.NetConn(), remote{id: pre.sender})
	if err := p.opts.Authorize(pre.sender); errors.Is(err, ErrRemoved) {
		return &rejection{code: answerRemoved, text: err.Error()}
	} else if err != nil {
		return reject("%v", err)
	}
	switch {
	case pre.cluster != cluster:
		return reject("this node belongs to the cluster %s, not to %s", cluster, pre.cluster)
	case pre.receiver != p.opts.ID:
		return reject("this node is %s, not %s", p.opts.ID, pre.receiver)
	case pre.group != 0:
		return reject("raft group %d is not served here", pre.group)
	case pre.service == serviceRPC && p.opts.Handler == nil:
		return reject("rpc is not served here")
	case pre.service == serviceStanding:
		return nil
	}
	return p.rejectCopy(conn, pre.sender)
}

func (p *Port) checkJoin(pre preamble) *rejection {
	if pre.cluster != "" || pre.sender != "" || pre.receiver != "" || pre.group != 0 {
		return reject("a joining node names neither itself nor a cluster in its preamble")
	}
	if p.opts.JoinKeys == nil || p.opts.Admit == nil {
		return reject("join is not served here")
	}
	return nil
}

func (p *Port) dispatch(c *memberConn, s service) {
	switch s {
	case serviceRaft:
		p.raft.deliver(c)
	case serviceAppend:
		p.appends.deliver(c)
	case serviceRPC:
		p.serveFrames(c)
	case serviceDismiss:
		p.serveDismiss(c)
	case serviceJoin:
		defer closeQuietly(c)
		if err := p.serveJoin(c); err != nil {
			p.warn("join failed", "remote", c.RemoteAddr(), "error", err)
		}
	}
}

// maxFailureLines limits log lines about failed requests per second. There are thousands when a
// leader fails.
const maxFailureLines = 20

// LogLimit limits similar log lines. The zero value is ready to use.
type LogLimit struct {
	PerSecond int // 0: maxFailureLines

	mu      sync.Mutex
	second  int64
	lines   int
	skipped int
}

// Log calls write, unless there were too many lines in this second.
func (l *LogLimit) Log(write func(text string, args ...any), text string, args ...any) {
	ok, skipped := l.Pass(time.Now())
	if skipped > 0 {
		args = append(args, "omitted_messages", skipped)
	}
	if ok {
		write(text, args...)
	}
}

// Pass reports whether to write a line now, and how many lines were skipped since the last one.
func (l *LogLimit) Pass(now time.Time) (ok bool, skipped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if second := now.Unix(); second != l.second {
		l.second, l.lines = second, 0
	}
	if l.lines >= cmp.Or(l.PerSecond, maxFailureLines) {
		l.skipped++
		return false, 0
	}
	l.lines++
	skipped, l.skipped = l.skipped, 0
	return true, skipped
}
