//go:build !linux

package logstore

import "github.com/hashicorp/raft-wal/types"

func syncData(file types.WritableFile) error { return file.Sync() }
