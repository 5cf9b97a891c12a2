// Package cluster tests real clusters under kills, floods, full disks, restores and upgrades.
package cluster
