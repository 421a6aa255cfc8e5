// Package receivers connects the alert engine with the node and its cluster, and edits the receivers.
package receivers
