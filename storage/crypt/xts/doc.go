// Package xts is AES-256-XTS (IEEE 1619) for whole sectors. The tweak is the sector's number, as with
// dm-crypt's plain64.
//
// On amd64 it has 8 blocks in flight with AES-NI and AVX, and 16 with VAES. Elsewhere it uses crypto/aes
// for one block at a time.
//
// Imports allowed: none.
package xts
