// Package migrations starts and tracks the migrations of VMs, including new clones that move to their node.
package migrations
