// Package transfer copies VMs and settings from nodes into a backup folder.
//
// Imports allowed: api/client, api/v1, control/backup.
package transfer
