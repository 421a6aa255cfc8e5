// Package guests performs operations inside a running guest through its agent: it sets passwords, runs commands
// and copies files.
package guests
