// Package health names the problems that a node reports in its health and its metrics.
//
// Imports allowed: none.
package health
