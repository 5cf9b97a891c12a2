package cronzone

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	// named finds a zone before the fields or after them. Six fields can also end with a weekday.
	named = regexp.MustCompile(`(?i)TZ=(\S+)|^\s*(?:@\S+\s+|(?:\S+\s+){5,})([a-z]{2}[^\s)]*)[\s)]*$`)
	fine  = regexp.MustCompile(`(?i)^(?:(?:Etc/)?UTC$|sun|mon|tue|wed|thu|fri|sat)`)
)

// Conflict says what is wrong if a program has given the zone UTC, and an expression with another zone.
// Otherwise it returns "".
func Conflict(expression, zone string) string {
	found := named.FindStringSubmatch(expression)
	if found == nil || !strings.EqualFold(zone, "UTC") || fine.MatchString(found[1]+found[2]) {
		return ""
	}
	return fmt.Sprintf("The cron expression names the zone %s, but the time zone is UTC. Remove one of them", found[1]+found[2])
}
