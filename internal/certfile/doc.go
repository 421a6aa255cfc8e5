// Package certfile reads X.509 certificates in the file formats that users
// commonly have, and explains why a certificate cannot be used.
//
// Imports allowed: internal/lazyregexp.
//
// Sources: RFC 7468 for PEM; RFC 2315, section 9.1, for the certificates of a
// .p7b file.
package certfile
