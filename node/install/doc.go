// Package install makes a node of a machine that has booted without a bundle. Placeholder is the
// configuration with which it waits for its adoption. An Installer lays a disk out:
//
//	the stock image   boot loader, two slots for Ringo, and the node's bundle (storage/medium)
//	64 MiB            node.state
//	the rest          a pool
package install
