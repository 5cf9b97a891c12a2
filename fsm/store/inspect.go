package store

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2"
)

// Inspection reads a state that is not open. After an error, it finds no more keys.
type Inspection struct {
	db  *pebble.DB
	err error
}

// Inspect calls read with the state in dir, if there is one. It changes no file, whereas Open rewrites those of Pebble before it
// knows whether this version can use them.
func Inspect(dir string, o Options, read func(*Inspection) error) error {
	o, err := o.withDefaults()
	if err != nil {
		return err
	}
	found, err := listLayout(o.FS, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || len(found.generations) == 0 {
		return err
	}
	cache := pebble.NewCache(o.CacheBytes)
	defer cache.Unref()
	newest := found.generations[len(found.generations)-1]
	db, err := openEngine(&o, cache, o.FS.PathJoin(dir, generationName(newest)), true)
	if err != nil {
		return fmt.Errorf("open state in %s: generation %d: %w", dir, newest, err)
	}
	i := &Inspection{db: db}
	if err = read(i); i.err != nil {
		err = i.err // the cause of whatever read has missed
	}
	if err != nil {
		err = fmt.Errorf("read state in %s: %w", dir, err)
	}
	return errors.Join(err, db.Close())
}

// Get returns a copy of the value of key.
func (i *Inspection) Get(key []byte) (value []byte, ok bool) {
	if i.err == nil {
		value, i.err = copyOf(i.db, key)
	}
	return value, value != nil
}

// Scan is like Reader.Scan.
func (i *Inspection) Scan(lower, upper []byte, f func(key, value []byte) bool) {
	if i.err == nil {
		i.err = scan(i.db, lower, upper, forward, f)
	}
}

// Marks returns what Store.Position and Store.Installed would return after Open.
func (i *Inspection) Marks() (position Position, installed Mark, err error) {
	if position, err = readPosition(i.db); err == nil {
		installed, err = readMark(i.db, installedKey)
	}
	return position, installed, err
}
