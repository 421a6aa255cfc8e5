// Package vms describes the VMs of a node, and changes their media, memory and disks.
package vms
