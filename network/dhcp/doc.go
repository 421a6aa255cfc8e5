// Package dhcp is a DHCP client for IPv4. It gets an address, keeps it as long as a server lets it, and asks again for
// ever when there is none. It also has the messages of a server, whose leases package network/nat keeps.
//
// It makes and reads whole Ethernet frames, because the node has no address to send from yet. It uses the clock of
// package time, so tests run it under testing/synctest.
//
// Imports allowed: network/ether.
//
// Sources: RFC 2131 "Dynamic Host Configuration Protocol", sections 2, 3.1, 4.1 and 4.4
// (figure 5); RFC 2132 (options); RFC 3396 (options in parts); RFC 3442 (classless static
// routes); RFC 3397 (search list); RFC 6842 (the client identifier in answers).
package dhcp
