package store

import "encoding/binary"

const (
	// keptQueues is the number of queues for which an empty layer keeps its memory.
	keptQueues = 256
	// seriesOverhead is what a series counts for the size of a layer, so that queues without writes cannot pile up.
	seriesOverhead = 32
)

// These are the series of a queue.
const (
	messageSeries = iota
	stateSeries
	indexSeries
	hashesSeries
	stepSeries
	readySeries
	finishedSeries
	keySeries
	leaseSeries
	noSeries
)

// seriesKind says to which series of its queue a key belongs. All keys of a series have the same length.
func seriesKind(key []byte) int {
	switch t, n := key[0], len(key); {
	case t == tableMessage && n == 17:
		return messageSeries
	case t == tableState && n == 17:
		return stateSeries
	case t == tableIndexOf && n == 17:
		return indexSeries
	case t == tableHashes && n == 17:
		return hashesSeries
	case t == tableStep && n == 19:
		return stepSeries
	case t == tableReady && n == 19 && key[queueKeyBytes] == 0:
		return readySeries
	case t == tableTimeline && n == 34 && key[queueKeyBytes] == byte(DueFinished):
		return finishedSeries
	case t == tableTimeline && n == 26 && key[queueKeyBytes] == byte(DueKey):
		return keySeries
	case t == tableTimeline && n == 26 && key[queueKeyBytes] == byte(DueLeased):
		return leaseSeries
	}
	return noSeries
}

func queueOfKey(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) }

type queueWrites [noSeries]sortedWrites

// seriesLayer is the part of a layer for the keys of series.
type seriesLayer struct {
	queues   map[uint64]*queueWrites
	listed   []*sortedWrites // those that had a write, in no order
	recent   *queueWrites    // of the latest write, or nil
	recentID uint64
}

// ofQueue returns the writes to a queue, or nil. It changes nothing, so readers can share a lock.
func (l *seriesLayer) ofQueue(id uint64) *queueWrites {
	if l.recent != nil && id == l.recentID {
		return l.recent
	}
	return l.queues[id]
}

// seriesFor returns the series of a key for a write.
func (l *layer) seriesFor(key []byte, kind int) *sortedWrites {
	id := queueOfKey(key)
	q := l.series.ofQueue(id)
	if q == nil {
		if q = new(queueWrites); l.series.queues == nil {
			l.series.queues = map[uint64]*queueWrites{}
		}
		l.series.queues[id] = q
	}
	l.series.recent, l.series.recentID = q, id
	s := &q[kind]
	if !s.isListed {
		s.isListed, s.nameBytes, s.keySize = true, uint8(seriesBytes(key[0])), uint8(copy(s.anyKey[:], key))
		l.series.listed = append(l.series.listed, s)
		l.bytes += seriesOverhead
	}
	return s
}

func (l *seriesLayer) empty() {
	for _, s := range l.listed {
		s.empty()
	}
	if l.listed = l.listed[:0]; len(l.queues) > keptQueues {
		*l = seriesLayer{}
	}
}
