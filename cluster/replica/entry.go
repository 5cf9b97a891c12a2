package replica

import (
	"bytes"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"github.com/minio/minlz"
	"google.golang.org/protobuf/encoding/protowire"
)

// These are the numbers of the fields in fsmpb.Entry.
const timeField, commandsField = 2, 3

// minCompressedBytes is the size from which a command is compressed. A smaller one fits into one
// block of the disk anyway.
const minCompressedBytes = 4 << 10

// entryBuffers is the memory in which an entry is put together, because its size is known only
// after the compression.
type entryBuffers struct{ entry, block, decoded []byte }

var freeEntryBuffers = sync.Pool{New: func() any { return new(entryBuffers) }}

// encode returns the log entry for some commands.
func (c *coalescer) encode(batch []proposal) []byte {
	return encodeEntry(c.stamp(), batch)
}

// encodeEntry encodes an fsmpb.Entry from commands that are encoded already. Each command is
// compressed by itself, so that its size reveals nothing about the data of another caller.
func encodeEntry(nowMS int64, batch []proposal) []byte {
	buffers := freeEntryBuffers.Get().(*entryBuffers)
	defer freeEntryBuffers.Put(buffers)
	b := protowire.AppendTag(buffers.entry[:0], timeField, protowire.VarintType)
	b = protowire.AppendVarint(b, uint64(nowMS))
	for _, p := range batch {
		command := buffers.compressed(p.data)
		b = protowire.AppendBytes(protowire.AppendTag(b, commandsField, protowire.BytesType), command)
	}
	buffers.entry = b
	return slices.Clone(b)
}

// compressed returns a command as a MinLZ block, which is valid until the next call. It returns
// the command itself if that is small, or if the block would save less than a quarter.
func (buffers *entryBuffers) compressed(command []byte) []byte {
	if len(command) < minCompressedBytes {
		return command
	}
	block, err := minlz.Encode(buffers.block, command, minlz.LevelFastest)
	if err != nil { // The command is too large for one block.
		return command
	}
	if buffers.block = block; len(block) > len(command)/4*3 || !buffers.decodesTo(block, command) {
		return command
	}
	return block
}

// decodesTo checks the encoder's work. A block has no checksum, so a wrong one would change jobs or
// stop every replica. Without its assembly code, this version of MinLZ encodes two offsets wrongly.
func (buffers *entryBuffers) decodesTo(block, command []byte) bool {
	var err error
	buffers.decoded, err = minlz.Decode(buffers.decoded, block)
	return err == nil && bytes.Equal(buffers.decoded, command)
}

// plainBytes returns the size that an entry would have without compression.
func plainBytes(entry *raft.Log) int {
	size := len(entry.Data)
	for b := entry.Data; entry.Type == raft.LogCommand; {
		field, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			break
		}
		if field == commandsField && kind == protowire.BytesType {
			command, _ := protowire.ConsumeBytes(b[protowire.SizeTag(field):])
			if isBlock, plain, _ := minlz.IsMinLZ(command); isBlock {
				size += plain - len(command)
			}
		}
		b = b[n:]
	}
	return size
}
