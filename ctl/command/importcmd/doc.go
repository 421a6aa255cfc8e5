// Package importcmd has ringoctl vm import.
package importcmd
