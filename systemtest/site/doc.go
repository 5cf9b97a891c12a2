// Package site builds the static site of the manual, and uses it in a browser.
package site
