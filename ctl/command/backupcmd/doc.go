// Package backupcmd has ringoctl backup.
package backupcmd
