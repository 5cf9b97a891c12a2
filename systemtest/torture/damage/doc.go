// Package damage changes files of a stopped node, as failing disks and operators do. It flips bits, deletes blocks, truncates
// files or appends random bytes. The same seed always causes the same damage.
package damage
