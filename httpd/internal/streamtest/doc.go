// Package streamtest has example frames for the tests of the packages httpd and stream.
package streamtest
