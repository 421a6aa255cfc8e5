// Package membership makes and changes a cluster: its members, policy and quorum disk.
package membership
