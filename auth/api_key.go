package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// APIKeyPrefix is the start of every API key, so that secret scanners recognize it.
const APIKeyPrefix = "fqk_"

const (
	apiKeyBytes = 32 // random
	hintBytes   = 8  // first characters of the text
)

// NewAPIKey creates an API key. FastQueue stores only the hash and the hint, which helps users to
// recognize a key.
func NewAPIKey() (text string, hash []byte, hint string) {
	var b [apiKeyBytes]byte
	rand.Read(b[:]) // never fails
	text = APIKeyPrefix + base64.RawURLEncoding.EncodeToString(b[:])
	return text, hashOfKey(text), APIKeyHint(text)
}

// APIKeyHint returns the first characters of a valid API key.
func APIKeyHint(text string) string { return text[:hintBytes] }

// HashAPIKey returns the SHA-256 hash of an API key, or false if the format is wrong. A slow hash
// is unnecessary because the key has 256 random bits.
func HashAPIKey(text string) (hash []byte, ok bool) {
	encoded, ok := strings.CutPrefix(text, APIKeyPrefix)
	if !ok || len(encoded) != base64.RawURLEncoding.EncodedLen(apiKeyBytes) {
		return nil, false
	}
	// The decoder ignores line breaks, so the decoded length must be checked, too.
	if b, err := base64.RawURLEncoding.Strict().DecodeString(encoded); err != nil || len(b) != apiKeyBytes {
		return nil, false
	}
	return hashOfKey(text), true
}

func hashOfKey(text string) []byte {
	sum := sha256.Sum256([]byte(text))
	return sum[:]
}
