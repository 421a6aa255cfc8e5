// Package share is the interface between the users of a folder on a NAS and its clients, storage/nfs and
// storage/smb. storage/share/mount chooses between them. Both clients reconnect through a Connection.
//
// Imports allowed: internal/wait.
package share
