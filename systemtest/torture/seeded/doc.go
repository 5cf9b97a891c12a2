// Package seeded builds FastQueue with the bugs of scripts/seeded_bugs. Each of these patches breaks one guarantee, and the
// checks must find it. The package writes only to temporary directories and never changes the checkout.
package seeded
