// Package wake powers on members of a cluster by Wake-on-LAN. Each member records the addresses of all its NICs,
// because often only an onboard NIC has standby power. The records need no quorum, so a single node can wake the
// rest.
package wake
