// Package nas manages shares: their definitions, their state on all nodes, their folders, and the library of ISOs
// and disk images on them. No request waits long for a file server.
package nas
