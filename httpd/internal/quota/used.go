package quota

// UsedBy returns how much of the quota a user holds or waits for.
func (q *Quota) UsedBy(user uint64) int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if u := q.users[user]; u != nil {
		return u.held + u.wanted
	}
	return 0
}

// HasOthers reports whether another user holds a part of the quota.
func (q *Quota) HasOthers(user uint64) bool {
	u := q.enter(user)
	defer q.leave(user, u)
	return q.held > u.held
}
