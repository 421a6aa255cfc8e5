// Package log is the log of a node: a bounded buffer in memory, of which each source has a fair
// share, and its export to a syslog server.
//
// Sources: RFC 5424 (syslog); RFC 6587 section 3.4.1 (octet counting over TCP).
package log
