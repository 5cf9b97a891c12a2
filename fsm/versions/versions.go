package versions

import (
	"crypto/sha256"
	"encoding/hex"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// Level is the first level whose commands can carry a version. Below it, reads show none, so a caller can always pass on what it
// has read.
const Level = 8

// None is the version of a quota or an issuer that does not exist. Their commands create what is missing.
const None = "none"

const hashBytes = 8

// IsValid reports whether a text has the form of a version.
func IsValid(text string) bool {
	hash, err := hex.DecodeString(text)
	return text == None || err == nil && len(hash) == hashBytes
}

// Check returns an error if a command carries a version, and the object has another one.
func Check(ifVersion, current string) *fsmpb.Error {
	if ifVersion != "" && ifVersion != current {
		return errcode.Reject(errcode.SettingsChanged)
	}
	return nil
}

// OfQueue returns the version of the settings of a queue, and of the kinds of its subscriptions.
func OfQueue(settings *fsmpb.QueueSettings, topics *fsmpb.QueueTopics) string {
	return hashOf(&fsmpb.Queue{Settings: settings, Topics: &fsmpb.QueueTopics{Blocking: topics.GetBlocking()}})
}

// OfSchedule returns the version of a schedule. It counts the updates, because a hash of the message would let callers test
// guesses of its body.
func OfSchedule(s *fsmpb.Schedule) string {
	return hashOf(&fsmpb.Schedule{Name: s.Name, CreatedMs: s.CreatedMs, Version: s.Version})
}

// OfUser returns the version of the rights of a user.
func OfUser(u *fsmpb.User) string { return hashOf(&fsmpb.User{Id: u.Id, Can: u.Can}) }

// OfAPIKey returns the version of a stored API key.
func OfAPIKey(k *fsmpb.APIKey) string {
	return hashOf(&fsmpb.APIKey{Id: k.Id, Can: k.Can, ExpiresMs: k.ExpiresMs, NoSqs: k.NoSqs})
}

// OfQuota returns the version of the limits of a quota.
func OfQuota(q *fsmpb.QuotaInfo) string {
	return hashOf(&fsmpb.QuotaInfo{Prefix: q.Prefix, MaxBytes: q.MaxBytes, MaxObjects: q.MaxObjects, Full: q.Full})
}

// OfIssuer returns the version of a stored issuer.
func OfIssuer(i *fsmpb.Issuer) string { return hashOf(i) }

func hashOf(m proto.Message) string {
	encoded, _ := codec.AppendTo(nil, m) // its values come from records
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:hashBytes])
}
