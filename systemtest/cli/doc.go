// Package cli tests the commands of the built program against real nodes.
package cli
