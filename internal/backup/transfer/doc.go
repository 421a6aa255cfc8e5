// Package transfer copies VMs and settings from nodes into a backup folder, and prepares their restore.
//
// Imports allowed: api/client, api/v1, internal/backup.
package transfer
