package replica

import (
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// appendReader reads the requests of a leader. It joins those that a pipeline has sent during the
// follower's last sync, so that they share the next one.
type appendReader struct {
	conn  *transport.FrameConn
	ahead *raft.AppendEntriesRequest // read, but not joined
}

// read returns a request that stands for count requests of the leader. Each needs the response.
func (r *appendReader) read() (args *raft.AppendEntriesRequest, count int, err error) {
	if args, err = r.readOne(); err != nil {
		return nil, 0, err
	}
	for count = 1; count < pipelineDepth && onlyCommands(args.Entries) && r.conn.HasFrame(smallEntryBytes); count++ {
		next, err := r.readOne()
		if err != nil {
			return nil, 0, err
		}
		last := args.Entries[len(args.Entries)-1]
		continues := next.Term == args.Term && next.PrevLogEntry == last.Index && next.PrevLogTerm == last.Term
		if !continues || !onlyCommands(next.Entries) {
			r.ahead = next
			break
		}
		args.Entries = append(args.Entries, next.Entries...)
		args.LeaderCommitIndex = max(args.LeaderCommitIndex, next.LeaderCommitIndex)
	}
	return args, count, nil
}

func (r *appendReader) readOne() (*raft.AppendEntriesRequest, error) {
	if args := r.ahead; args != nil {
		r.ahead = nil
		return args, nil
	}
	frame, err := r.conn.Receive()
	if err != nil {
		return nil, err
	}
	return decodeAppend(frame)
}
