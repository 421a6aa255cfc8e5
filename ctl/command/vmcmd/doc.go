// Package vmcmd has ringoctl vm and inventory.
package vmcmd
