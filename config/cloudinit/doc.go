// Package cloudinit makes the disk that cloud-init in a guest reads: its data source
// NoCloud takes any disk with the label cidata.
//
// Sources: cloud-init's documentation, "NoCloud" and "Networking config Version 2".
package cloudinit
