package relay

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// passFullQueue carries out actions behind rows that the queue does not take, because its jobs may be waiting for them. It
// goes through the table in parts, since many actions can be waiting for their own jobs. It returns the number of finished rows.
func (r *Relay) passFullQueue(stop context.Context, q *queue) int {
	began := time.Now()
	if !r.Once && began.Before(q.passNotBefore) {
		return 0
	}
	defer func() { q.passNotBefore = time.Now().Add(10 * time.Since(began)) }() // it reads the whole backlog
	sending, cancel := outlasting(stop, stopTimeout, sendTimeout)
	defer cancel()
	b, err := newBatch(sending, r.Cluster, q.name)
	if err != nil {
		return 0
	}
	b.hasOnlyActions = true
	ctx, cancel := outlasting(stop, 2*stopTimeout, transactionTimeout)
	defer cancel()
	var rows []*row
	err = r.transact(ctx, "queue = "+literal(q.name), func(t transaction) error {
		locked, err := t.lockQueue(ctx, q.name)
		if err != nil || !locked {
			return err
		}
		onlyActions := fmt.Sprintf("AND %s IS NOT NULL AND seq > %d", actionSQL, q.passedSeq)
		if rows, err = t.lock(ctx, q.name, false, onlyActions, growth*minRows); err != nil {
			return err
		}
		r.allowActions(b, t)
		_ = b.send(sending, rows) // the queue already has an error in the log, and the next pass tries again
		return t.settle(ctx, rows)
	})
	if q.passedSeq = 0; err != nil || len(rows) == 0 {
		return 0
	}
	q.passedSeq = rows[len(rows)-1].seq
	return r.report.settled(q.name, rows)
}

// withoutPassingRows leaves out the rows whose id, which is the key of a plain row, an earlier action names. A batch needs
// this if it has left out rows by their keys.
func (t transaction) withoutPassingRows(ctx context.Context, queue string, rows []*row) ([]*row, error) {
	found, _ := t.tx.Query(ctx, t.sql(`SELECT `+keySQL+`, min(seq) FROM {table}
WHERE error IS NULL AND queue = $1 AND seq < $2 AND `+actionSQL+` IS NOT NULL AND `+keySQL+` IS NOT NULL GROUP BY 1`), queue, rows[len(rows)-1].seq)
	defer found.Close()
	firstAction := map[string]int64{}
	for found.Next() {
		var key string
		var seq int64
		if err := found.Scan(&key, &seq); err != nil {
			return nil, err
		}
		firstAction[key] = seq
	}
	return slices.DeleteFunc(rows, func(r *row) bool {
		seq, isNamed := firstAction[r.id]
		return isNamed && seq < r.seq
	}), found.Err()
}
