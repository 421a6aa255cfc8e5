// Package peers gives a node a view of its cluster, and access to the other members.
package peers
