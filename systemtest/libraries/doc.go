// Package libraries tests the libraries for Python, TypeScript and Go as their users get them. It builds the packages of a
// release, installs them outside the checkout, and runs programs against real nodes.
//
// The tests need Python, Node.js and their package registries. The programs and the versions of their dependencies are in
// testdata. The package contract checks the workers, and each library has its own quick tests.
package libraries
