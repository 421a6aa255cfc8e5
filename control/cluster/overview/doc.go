// Package overview collects the status of all members of a cluster.
package overview
