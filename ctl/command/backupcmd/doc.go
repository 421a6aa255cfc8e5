// Package backupcmd implements ringoctl backup.
package backupcmd
