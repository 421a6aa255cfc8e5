// Package install makes a node of a machine that has booted without a bundle. Placeholder is the
// configuration with which it waits for its adoption. An Installer lays a disk out:
//
//	the stock image   192 MiB for the boot loader, the node's bundle, and two slots (storage/medium)
//	                  of 32 MiB for Ringo, each with 48 MiB reserved for a pack of drivers
//	64 MiB            node.state
//	the rest          a local pool
//
// On a disk with sectors of 4096 bytes, which only UEFI boots, an EFI system partition with such
// sectors follows the stock image, and the pool emulates sectors of 512 bytes.
//
// A sealed installation encrypts the bundle and both partitions (node/seal).
//
// Two disks get the same layout, with a mirrored node.state and a pool of two copies. One disk has the same formats
// with one copy. So a Replacement can give the layout to a new disk, as a first mirror or in place of a lost one.
package install
