// Package exports opens VMs at one instant, for backups, replicas and downloads.
package exports
