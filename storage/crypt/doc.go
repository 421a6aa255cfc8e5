// Package crypt is a disk that encrypts another with AES-256-XTS, sector by sector. Ranges of metadata can
// stay in plaintext. It authenticates nothing.
//
// A read is decrypted in the caller's buffers. A write is encrypted into a buffer of the layer, of which each
// disk has at most 4 MiB in flight. Neither allocates.
//
// Imports allowed: storage/block, storage/burst, storage/crypt/xts, storage/layer.
package crypt
