package cli

import (
	"cmp"
	"context"
	"encoding/json" // v1: the file of saved logins keeps its format
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
)

const (
	loginFile     = "login.json"
	loginLockFile = "login.lock"
	lockInterval  = 20 * time.Millisecond // between two attempts to lock
)

// storedLogin is one login in the file.
type storedLogin struct {
	Username string `json:"username"`
	client.Tokens
}

// LoginStore is a client.TokenStore in a file. A command that renews its tokens locks another file,
// because a refresh token works only once. If the file is read-only, the store keeps renewed tokens
// in memory.
//
// A login belongs to the addresses that the user gave for it. Nodes cannot add addresses, because
// any server could claim to belong to the cluster.
type LoginStore struct {
	dir      string
	urls     []string     // the addresses, in the order in which they were given
	Username string       // user of a new login; empty: the user stays the same
	isCache  bool         // a password can replace the tokens, so the file may be unreadable or read-only
	alone    sync.Mutex   // held while this process renews tokens
	memory   *storedLogin // used instead of the file if that could not be written
	warn     func(string)
	write    func(path string, data []byte) error
}

// unwrittenError means that the file could not be written after a successful login or logout.
type unwrittenError struct{ error }

func (e unwrittenError) Unwrap() error { return e.error }

// OpenLoginStore returns the store for the login at these addresses, in the directory of
// LoginDirVariable or in the user's configuration directory.
func OpenLoginStore(urls []string) (*LoginStore, error) {
	if dir := strings.TrimRight(os.Getenv(LoginDirVariable), "\r\n"); dir != "" {
		dir, err := ExpandHome(dir)
		if err = cmp.Or(err, checkPathOfVariable(LoginDirVariable, dir)); err != nil {
			return nil, Usage(err)
		}
		return newLoginStore(filepath.Join(dir, "fastqueue"), urls), nil
	}
	config, err := os.UserConfigDir()
	if err != nil {
		return nil, fmt.Errorf("login directory: %w", err)
	}
	return newLoginStore(filepath.Join(config, "fastqueue"), urls), nil
}

func newLoginStore(dir string, urls []string) *LoginStore {
	return &LoginStore{
		dir: dir, urls: urls, write: cluster.WriteFile,
		warn: func(text string) { fmt.Fprintln(os.Stderr, "fastqueue:", text) },
	}
}

func (s *LoginStore) Path() string { return filepath.Join(s.dir, loginFile) }

// loginKey returns the key of a login in the file.
func loginKey(urls []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(urls))), ",")
}

// find returns the key of the login for the first address that has one.
func (s *LoginStore) find(all map[string]storedLogin) string {
	for _, u := range s.urls {
		for key := range all {
			if slices.Contains(strings.Split(key, ","), u) {
				return key
			}
		}
	}
	return loginKey(s.urls)
}

// readAll returns all logins of the file by their keys. It deletes a damaged file, because the user
// only needs to log in again.
func (s *LoginStore) readAll() (map[string]storedLogin, error) {
	all := map[string]storedLogin{}
	b, err := os.ReadFile(s.Path())
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, fmt.Errorf("login file: %w", err)
	}
	if err := json.Unmarshal(b, &all); err != nil {
		s.warn(fmt.Sprintf("deleting the damaged login file %s (%v): log in again", s.Path(), err))
		return map[string]storedLogin{}, os.Remove(s.Path())
	}
	return all, nil
}

// read returns the login, or an empty one.
func (s *LoginStore) read() (storedLogin, error) {
	all, err := s.readAll()
	return all[s.find(all)], err
}

// Update implements client.TokenStore. Tokens that become empty remove the login.
func (s *LoginStore) Update(ctx context.Context, renew func(client.Tokens) (client.Tokens, error)) (err error) {
	s.alone.Lock()
	defer s.alone.Unlock()
	lock, err := s.lock(ctx)
	if err != nil && (ctx.Err() != nil || s.Username != "") {
		return err // do not log in if the tokens cannot be stored
	}
	if err == nil {
		defer func() { err = errors.Join(err, lock.Close()) }()
	}
	all, err := s.readAll()
	if s.isCache && err != nil {
		all, err = map[string]storedLogin{}, nil
	}
	if err != nil {
		return err
	}
	key := s.find(all)
	old := all[key]
	if s.memory != nil {
		old = *s.memory
	}
	tokens, err := renew(old.Tokens)
	if err != nil {
		return err
	}
	now := storedLogin{Username: old.Username, Tokens: tokens}
	if s.Username != "" {
		now.Username = s.Username
	}
	if now == old {
		return nil
	}
	if s.Username != "" { // the new login replaces those of all its addresses
		for _, taken := all[key]; taken; _, taken = all[key] {
			delete(all, key)
			key = s.find(all)
		}
		key = loginKey(s.urls)
	}
	return s.keep(all, key, now)
}

// keep writes a changed login to the file. If that fails for renewed tokens, this process still
// uses them, but the refresh token in the file no longer works.
func (s *LoginStore) keep(all map[string]storedLogin, key string, now storedLogin) error {
	gone := now.Tokens == (client.Tokens{})
	if all[key] = now; gone {
		delete(all, key)
	}
	b, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return fmt.Errorf("login file: %w", err)
	}
	err = s.write(s.Path(), append(b, '\n'))
	if err != nil && (gone || s.Username != "") {
		return unwrittenError{fmt.Errorf("login file: %w", err)}
	}
	s.memory = nil
	if err != nil {
		s.memory = &now
		if s.isCache {
			return nil
		}
		s.warn(fmt.Sprintf("cannot store the renewed login (%v): log in again before the next command, or use an API key", err))
	}
	return nil
}

// lock waits until no other process renews tokens. Close the result to end the lock.
func (s *LoginStore) lock(ctx context.Context) (io.Closer, error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, fmt.Errorf("login directory: %w", err)
	}
	if !s.isCache { // a configuration file may have been there first
		if err := os.Chmod(s.dir, 0o700); err != nil && s.Username != "" {
			return nil, fmt.Errorf("login directory: %w", err)
		}
	}
	path := filepath.Join(s.dir, loginLockFile)
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		f, err = os.Open(path) // this also works on a read-only disk
	}
	if err != nil {
		return nil, fmt.Errorf("lock login file: %w", err)
	}
	tick := time.NewTicker(lockInterval)
	defer tick.Stop()
	for {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			break
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, errors.Join(context.Cause(ctx), f.Close())
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock login file: %w", err), f.Close())
	}
	return f, nil
}

// EndLogin ends the stored login, if there is one, and returns a sentence for the user.
func EndLogin(ctx context.Context, to *Connection, store *LoginStore) (string, error) {
	login, err := store.read()
	if err != nil {
		return "", err
	}
	if login.Refresh == "" {
		return "You were not logged in.", nil
	}
	if err := logOut(ctx, to, store); err != nil {
		return "", fmt.Errorf("log out %s: %w", login.Username, err)
	}
	return "Logged out " + login.Username + ".", nil
}

// logOut ends a login at the cluster. It deletes the stored tokens even if that fails.
func logOut(ctx context.Context, to *Connection, store *LoginStore) error {
	api, err := to.Connect(client.Config{Tokens: store})
	if err != nil {
		return err
	}
	defer api.Close()
	err = api.Logout(ctx)
	if _, ended := errors.AsType[unwrittenError](err); ended {
		return fmt.Errorf("the login has ended, but the stored tokens could not be deleted: %w", err)
	}
	if err == nil {
		return nil
	}
	forget := func(client.Tokens) (client.Tokens, error) { return client.Tokens{}, nil }
	if forgetErr := store.Update(context.WithoutCancel(ctx), forget); forgetErr != nil {
		return fmt.Errorf("%w; the stored tokens could not be deleted either: %w", err, forgetErr)
	}
	return err
}
