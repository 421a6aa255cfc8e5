// Package sessions lists and ends the sessions at the other members of a cluster.
//
// A session exists only in the memory of the node at which its user has logged in. Each node decides for itself
// which of its sessions a user may see and end.
package sessions
