// Package firewall edits and describes firewall groups and address sets, and tells the node which
// addresses the tags of its cluster's VMs stand for. Package node/network enforces the rules.
package firewall
