// Package peers is a node's view of its cluster, and its way to the other members.
package peers
