// Package deploy runs the files in deploy/ and those of a release with the programs that read them.
package deploy
