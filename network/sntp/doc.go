// Package sntp keeps a clock right by asking time servers.
//
// Imports allowed: none.
//
// Sources: RFC 5905 "Network Time Protocol Version 4", sections 7.3 (packet), 7.4
// (kiss codes) and 8 (offset and delay); RFC 4330, section 5 (checks of a client).
package sntp
