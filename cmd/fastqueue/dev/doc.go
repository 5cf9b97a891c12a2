// Package dev has the command dev, which runs nodes as child processes, with a demo shop or with killed leaders.
package dev
