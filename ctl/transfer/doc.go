// Package transfer copies VMs and settings from nodes into a backup folder.
package transfer
