// Package restore restores VMs from backups, and tests backups by booting copies of them.
package restore
