// Package alertcmd has ringoctl alert.
package alertcmd
