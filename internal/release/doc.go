// Package release has the number of the release that these sources are, or will be, and the levels of all releases.
//
// Imports allowed: none.
package release
