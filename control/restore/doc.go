// Package restore makes VMs of backups, and boots copies to test them.
package restore
