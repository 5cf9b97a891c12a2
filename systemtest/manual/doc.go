// Package manual runs the examples of the manual, and follows its links.
package manual
