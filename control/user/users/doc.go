// Package users changes who may use a node while it runs: users, tokens, and the certificates that
// browsers get.
//
// The bundle's directory is the base. The Registry lays the changes over it, and stores them. The
// Replicator exchanges them with the other members of the cluster. That needs no quorum, since changes
// merge in any order (keys.Directory). The Manager has the operations.
package users
