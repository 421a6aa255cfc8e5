// Package load samples what the VMs of a node use, and keeps a history of two hours and one of a week.
package load
