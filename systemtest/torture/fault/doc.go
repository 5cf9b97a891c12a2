// Package fault contains the faults that the torture test injects. A Fault breaks something in a running cluster, waits for
// the consequences and repairs it. Its Evidence shows whether it had an effect.
//
// To add a fault, write a type that implements Fault and add it to All. If it needs a proxy, a network or a file system before
// the nodes start, implement Preparer as well. Faults that share such a resource hold the same pointer.
package fault
