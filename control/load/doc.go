// Package load samples what the VMs of a node use, and keeps two hours of history.
package load
