// Package inflate decompresses a whole DEFLATE or zlib stream from one buffer into another. Without a
// window and a reader between them, that is faster than compress/flate.
//
// It accepts no stream that compress/flate refuses, and does not say what is wrong with one.
//
// Imports allowed: none.
//
// Sources: RFC 1950, RFC 1951.
package inflate
