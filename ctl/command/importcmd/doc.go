// Package importcmd implements ringoctl vm import.
package importcmd
