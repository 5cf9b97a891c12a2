// Package version is the source of FastQueue's version number.
package version

// Number is the version of the program, the libraries, the packages, the image and the Helm chart. A prerelease ends
// with -alpha.N, -beta.N or -rc.N. After a change, run "scripts/version.sh --write".
const Number = "0.9.0"
