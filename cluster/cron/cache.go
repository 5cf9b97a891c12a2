package cron

import (
	"fmt"
	"time"
)

// maxCached limits the plans of a Cache, and with them its zones.
const maxCached = 10_000

// Cache parses each expression and zone once, for callers that compute the times of many schedules. Use it briefly, because it
// does not see new rules of a zone. The zero value is ready to use, by one goroutine.
type Cache struct {
	zones map[string]*time.Location
	plans map[[2]string]*Plan
}

func (c *Cache) plan(expression, zone string) (p *Plan, err error) {
	if p = c.plans[[2]string{expression, zone}]; p != nil {
		return p, nil
	}
	if c.plans == nil || len(c.plans) >= maxCached || len(c.zones) >= maxCached {
		c.zones, c.plans = map[string]*time.Location{}, map[[2]string]*Plan{}
	}
	z := c.zones[zone]
	if z == nil {
		if z, err = Zone(zone); err != nil {
			return nil, err
		}
		c.zones[zone] = z
	}
	if p, err = Parse(expression, z); err == nil {
		c.plans[[2]string{expression, zone}] = p
	}
	return p, err
}

// Next returns the first planned time after t.
func (c *Cache) Next(expression, zone string, t time.Time) (time.Time, error) {
	_, next, err := c.Around(expression, zone, t, t)
	return next, err
}

// Around returns the newest planned time from due to now, in the zone, and the first one after now. It takes due for a planned
// time. With an error, there is no next time, and newest is due in UTC.
func (c *Cache) Around(expression, zone string, due, now time.Time) (newest, next time.Time, err error) {
	p, err := c.plan(expression, zone)
	if err != nil {
		return due.UTC(), next, err
	}
	if next = p.Next(now); next.IsZero() {
		return due.UTC(), next, fmt.Errorf("%q never comes", expression)
	}
	// A schedule can have missed millions of times, so this is a binary search. No time is planned after end and until now.
	// The first round looks right after due, and ends the search if no other time was missed.
	newest = due
	for from, end := due, now; end.Sub(newest) >= time.Second; from = newest.Add(end.Sub(newest) / 2) {
		if later := p.Next(from); later.IsZero() || later.After(now) {
			end = from
		} else {
			newest = later
		}
	}
	return newest.In(p.zone), next, nil
}
