// Package qemunet joins machines in QEMU by a switch in this program. It speaks QEMU's socket
// backend: each frame comes after its length in 4 bytes.
//
// Imports allowed: network/ether, network/switch.
//
// Sources: QEMU's manual, chapter "Network options".
package qemunet
