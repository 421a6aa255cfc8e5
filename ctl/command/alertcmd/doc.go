// Package alertcmd implements ringoctl alert.
package alertcmd
