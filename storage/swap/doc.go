// Package swap keeps evicted pages of guests on a disk.
//
// The disk has a header that names its node, and from 2 MiB on extents of 2 MiB. A VM gets one for
// each chunk of its memory that has pages in swap, and each page has a fixed slot in it. Pages are
// sealed with AES-256-GCM: the key is random for each run of a VM, the nonce is a counter, and the
// guest-physical address is authenticated. Keys, nonces and tags stay in RAM, so nothing on the disk
// outlives its VM, and a stale or foreign page is detected. All I/O uses buffers that Open allocates.
//
// Imports allowed: memory, storage/block.
package swap
