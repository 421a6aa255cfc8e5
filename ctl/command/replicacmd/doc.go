// Package replicacmd implements ringoctl replica.
package replicacmd
