// Package contextcmd has ringoctl context.
package contextcmd
