// Package firewallcmd implements ringoctl firewall.
package firewallcmd
