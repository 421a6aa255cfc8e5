// Package firewallcmd has ringoctl firewall.
package firewallcmd
