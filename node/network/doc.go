// Package network has a node's virtual networks: their switches and bonds, the ports and MAC
// addresses of VMs, NAT, and the node's own addresses with what uses them (listeners, LLDP, NTP).
package network
