// Package define creates, changes, renames and deletes the definitions of VMs.
package define
