// Package containers runs the image under Podman, and deploy/compose.yaml with HAProxy.
//
// The tests need root, and each runs in a sandbox. "scripts/check.sh containers" runs them.
package containers
