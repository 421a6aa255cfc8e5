// Package replicacmd has ringoctl replica.
package replicacmd
