// Package health names the problems that a node reports in its health and its metrics.
package health
