// Package load samples what a node and its VMs use, and keeps histories of two hours, a week, a month and a year.
package load
