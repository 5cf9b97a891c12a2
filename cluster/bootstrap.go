package cluster

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BootstrapOptions configure a new cluster.
type BootstrapOptions struct {
	JoinToken         string // other nodes need it to join
	AdminName         string // first user, who is an admin
	AdminPasswordHash string
	RandomJobIDs      bool // job IDs begin at a random number instead of 1, so they differ from those of other clusters
}

// Bootstrap makes this node the first of a new cluster. It first writes the initial command to the
// data directory. So a crash can neither lose it nor create two clusters.
func (n *Node) Bootstrap(f BootstrapOptions) error {
	if n.config.Standby {
		return ErrStandbyFirst
	}
	first, err := n.firstCommand(f)
	if err != nil {
		return err
	}
	data, err := proto.Marshal(first)
	if err != nil {
		return fmt.Errorf("encode first command: %w", err)
	}
	if err := WriteFile(filepath.Join(n.config.DataDir, bootstrapFile), data); err != nil {
		return writeError(n.config.DataDir, err)
	}
	if err := n.becomeMember(first.Cluster.Id); err != nil {
		return err
	}
	return n.Start()
}

// firstCommand generates the ID and the keys of a new cluster.
func (n *Node) firstCommand(f BootstrapOptions) (*fsmpb.InitCluster, error) {
	joinKey, err := transport.JoinKey(f.JoinToken)
	if err != nil {
		return nil, err
	}
	return &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Id: hex.EncodeToString(randomBytes(8)), Level: fsm.MaxLevel},
		Keys: &fsmpb.Keys{
			SigningKeys: []*fsmpb.SigningKey{NewSigningKey()},
			ReceiptKey:  randomBytes(32), JoinKeys: []*fsmpb.JoinKey{joinKey},
		},
		AdminName: f.AdminName, AdminPasswordHash: f.AdminPasswordHash,
		Member: n.self(), SkippedNumbers: f.skippedNumbers(),
	}, nil
}

// skippedNumbers returns where the message numbers of a new cluster begin. Programs use job IDs as
// idempotency keys in databases that outlive a cluster, so each cluster takes a random range. Two
// clusters with a million jobs each share an ID with a chance of one in 100 million. The range lies
// above the IDs of clusters that began at 1, and below those of restored ones (fsm.afterRestore).
func (f BootstrapOptions) skippedNumbers() uint64 {
	if !f.RandomJobIDs {
		return 0
	}
	const lowest, spread = 1 << 44, 14 << 44 // so the short form of an ID has 12 digits
	return lowest + binary.BigEndian.Uint64(randomBytes(8))%spread
}

// NewSigningKey returns a key that signs the tokens of users.
func NewSigningKey() *fsmpb.SigningKey {
	return &fsmpb.SigningKey{Id: hex.EncodeToString(randomBytes(4)), Secret: randomBytes(32)}
}

func randomBytes(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

// becomeMember records that this node belongs to a cluster.
func (n *Node) becomeMember(clusterID string) error {
	n.mu.Lock()
	n.directory.ClusterID = clusterID
	d := n.directory
	n.mu.Unlock()
	return writeError(n.config.DataDir, d.write(n.config.DataDir))
}

// pendingBootstrap returns the initial command, or nil if it has been applied.
func (n *Node) pendingBootstrap() (*fsmpb.InitCluster, error) {
	b, err := os.ReadFile(filepath.Join(n.config.DataDir, bootstrapFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read first command: %w", err)
	}
	first := &fsmpb.InitCluster{}
	if err := proto.Unmarshal(b, first); err != nil {
		return nil, fmt.Errorf("first command of the cluster: %w", err)
	}
	return first, nil
}

// finishBootstrap applies the initial command and deletes its file.
func (n *Node) finishBootstrap(ctx context.Context, first *fsmpb.InitCluster) {
	for n.FSM().Keys() == nil {
		_, err := n.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: first}})
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			n.log.Warn("retrying the initial command of the cluster", "error", err)
		}
	}
	if err := removeFile(filepath.Join(n.config.DataDir, bootstrapFile)); err != nil {
		n.log.Warn("the initial command is applied, but its file was not deleted", "error", err)
	}
}
