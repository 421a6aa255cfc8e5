// Package contextcmd implements ringoctl context.
package contextcmd
