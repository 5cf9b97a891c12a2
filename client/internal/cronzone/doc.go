// Package cronzone finds a cron expression that contradicts the time zone UTC. A node refuses all other
// contradictions, but takes UTC for the default, which libraries send if a program gives no zone.
package cronzone
