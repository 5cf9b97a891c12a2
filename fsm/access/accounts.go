package access

import (
	"sync"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Accounts is the working copy of users, API keys, trusted issuers and the secrets of the cluster.
// Only Raft's FSM goroutine uses it.
type Accounts struct {
	*txn.Txn
	hooks Hooks

	Keys    *fsmpb.Keys       // nil before InitCluster; never changed, only replaced
	Issuers *fsmpb.IssuerList // never changed, only replaced
	Users   map[string]*fsmpb.User
	UserIDs map[uint64]*fsmpb.User
	Admins  int
	APIKeys map[string]*fsmpb.APIKey // by hash
	KeyIDs  map[uint64]*fsmpb.APIKey

	publishedKeys *sync.Map // hash -> copy of the API key after the last batch
	changedKeys   []string  // hashes of the API keys that have changed since
}

// Hooks are all that accounts need of the rest of the state.
type Hooks struct {
	AddDue, RemoveDue func(store.Due)     // set and remove the timer for the expiry of an API key
	DropResults       func(caller uint64) // deletes the stored results of a user or an API key
	Origins           QueueOrigins
}

// New returns a working copy without any record.
func New(t *txn.Txn, hooks Hooks) *Accounts {
	return &Accounts{
		Txn: t, hooks: hooks,
		Users: map[string]*fsmpb.User{}, UserIDs: map[uint64]*fsmpb.User{},
		APIKeys: map[string]*fsmpb.APIKey{}, KeyIDs: map[uint64]*fsmpb.APIKey{},
		publishedKeys: &sync.Map{},
	}
}
