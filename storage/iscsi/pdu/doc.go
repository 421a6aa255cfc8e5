// Package pdu has the wire format that both ends of an iSCSI connection use: PDUs with their
// digests, key-value text, and CHAP responses.
//
// Sources: RFC 7143 (iSCSI), RFC 1994 (CHAP).
//
// Imports allowed: internal/crc32c, internal/inplace.
package pdu
