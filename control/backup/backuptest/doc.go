// Package backuptest has a VM in memory for tests of backups.
package backuptest
