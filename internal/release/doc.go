// Package release has the number of the release that these sources are, or will be.
//
// Imports allowed: none.
package release
