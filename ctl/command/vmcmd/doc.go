// Package vmcmd implements ringoctl vm and inventory.
package vmcmd
