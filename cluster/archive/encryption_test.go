package archive

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"filippo.io/age"
	"filippo.io/age/armor"
)

func newIdentity(t *testing.T) *age.X25519Identity {
	t.Helper()
	//lint:ignore SA1019 Users have keys of this kind.
	key, err := age.GenerateX25519Identity()
	must(t, err)
	return key
}

// encrypted also checks the size that Encrypt predicts.
func encrypted(t *testing.T, plain []byte, recipients ...age.Recipient) []byte {
	t.Helper()
	r, size, err := Encrypt(iotest.HalfReader(bytes.NewReader(plain)), int64(len(plain)), recipients)
	must(t, err)
	all, err := io.ReadAll(r)
	if err != nil || int64(len(all)) != size {
		t.Fatalf("%d bytes became %d, and not %d; %v", len(plain), len(all), size, err)
	}
	return all
}

func decrypted(stored []byte, identities ...age.Identity) ([]byte, error) {
	r, err := Decrypt(bytes.NewReader(stored), identities)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func TestEachRecipientDecrypts(t *testing.T) {
	first, second := newIdentity(t), newIdentity(t)
	for _, size := range []int{0, 1, ageChunkBytes - 1, ageChunkBytes, ageChunkBytes + 1, 3 * ageChunkBytes} {
		plain := bytes.Repeat([]byte{'x'}, size)
		stored := encrypted(t, plain, first.Recipient(), second.Recipient())
		var armored bytes.Buffer
		w := armor.NewWriter(&armored)
		_, err := w.Write(stored)
		must(t, errors.Join(err, w.Close()))
		for _, key := range []age.Identity{first, second} {
			for _, form := range [][]byte{stored, armored.Bytes(), encrypted(t, plain)} {
				if got, err := decrypted(form, key); err != nil || !bytes.Equal(got, plain) {
					t.Errorf("%d bytes became %d, %v", size, len(got), err)
				}
			}
		}
	}
}

func TestDecryptNamesTheCause(t *testing.T) {
	key := newIdentity(t)
	stored := encrypted(t, make([]byte, 2*ageChunkBytes), key.Recipient())
	if _, err := decrypted(stored); !errors.Is(err, ErrNoIdentity) {
		t.Errorf("without a key: %v", err)
	}
	if _, err := decrypted(stored, newIdentity(t)); !errors.Is(err, ErrWrongIdentity) {
		t.Errorf("with another key: %v", err)
	}
	passphrase, err := age.NewScryptRecipient("words")
	must(t, err)
	passphrase.SetWorkFactor(1)
	if _, err := decrypted(encrypted(t, nil, passphrase), key); !errors.Is(err, errPassphrase) {
		t.Errorf("with a passphrase: %v", err)
	}
	chunk, flipped := ageChunkBytes+ageTagBytes, bytes.Clone(stored)
	flipped[len(flipped)/2] ^= 1
	for _, broken := range [][]byte{stored[:40], stored[:len(stored)-2*chunk], stored[:len(stored)-chunk], stored[:len(stored)-1], flipped} {
		if _, err := decrypted(broken, key); err == nil || !strings.Contains(err.Error(), "incomplete or damaged") {
			t.Errorf("%d of %d bytes: %v", len(broken), len(stored), err)
		}
	}
}

func TestEncryptPassesOnAFailure(t *testing.T) {
	r, _, err := Encrypt(io.MultiReader(strings.NewReader("a part"), iotest.ErrReader(io.ErrClosedPipe)), 100, []age.Recipient{newIdentity(t).Recipient()})
	must(t, err)
	if _, err := io.ReadAll(r); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the error is %v", err)
	}
}
