package relay

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// partRows is the number of rows that one pass searches for actions, while the other queues wait.
const partRows = 5_000

// passFullQueue carries out actions behind rows that the queue does not take, because its jobs may be waiting for them. Each
// call searches one part of the backlog, and passes take at most a tenth of the time. It returns the number of finished rows.
func (r *Relay) passFullQueue(stop context.Context, q *queue) int {
	began := time.Now()
	if !r.Once && began.Before(q.passNotBefore) {
		return 0
	}
	defer func() { q.passNotBefore = time.Now().Add(10 * time.Since(began)) }()
	return r.passPart(stop, q)
}

// finishPasses searches the rest of each backlog without pauses, until a row gets a result. It returns false if none has.
func (r *Relay) finishPasses(stop context.Context) bool {
	for _, q := range r.queues {
		for q.passedSeq > 0 && stop.Err() == nil {
			if r.passPart(stop, q) > 0 {
				return true
			}
		}
	}
	return false
}

// passPart carries out the actions in the next part of a backlog. After the last part or an error, the search begins anew.
func (r *Relay) passPart(stop context.Context, q *queue) int {
	afterSeq := q.passedSeq
	q.passedSeq = 0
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
	var lastSeq int64
	err = r.transact(ctx, "queue = "+literal(q.name), func(t transaction) error {
		locked, err := t.lockQueue(ctx, q.name)
		if err != nil || !locked {
			return err
		}
		if lastSeq, err = t.endOfPart(ctx, q.name, afterSeq); err != nil {
			return err
		}
		onlyActions := fmt.Sprintf("AND %s IS NOT NULL AND seq > %d AND seq <= %d", actionSQL, afterSeq, lastSeq)
		if rows, err = t.lock(ctx, q.name, false, onlyActions, nil, growth*minRows); err != nil {
			return err
		}
		r.allowActions(b, t)
		_ = b.send(sending, rows) // the queue already has an error in the log, and the next pass tries again
		return t.settle(ctx, rows)
	})
	if err != nil {
		return 0
	}
	if len(rows) > 0 { // The part can have more actions than one batch takes.
		q.passedSeq = rows[len(rows)-1].seq
		return r.report.settled(q.name, rows)
	}
	if lastSeq < math.MaxInt64 {
		q.passedSeq = lastSeq
	}
	return 0
}

// endOfPart returns the position of the last of the next partRows rows of a queue, or math.MaxInt64 if there are fewer.
func (t transaction) endOfPart(ctx context.Context, queue string, afterSeq int64) (seq int64, err error) {
	err = t.tx.QueryRow(ctx, t.sql(`SELECT seq FROM {table} WHERE error IS NULL AND queue = $1 AND seq > $2
ORDER BY seq OFFSET $3 LIMIT 1`), queue, afterSeq, partRows-1).Scan(&seq)
	if errors.Is(err, pgx.ErrNoRows) {
		return math.MaxInt64, nil
	}
	return seq, err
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
