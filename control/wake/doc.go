// Package wake powers members of a cluster on by Wake-on-LAN. Each member records the addresses of all its
// NICs, since often only an onboard one has standby power. That needs no quorum, so one node can wake the rest.
package wake
