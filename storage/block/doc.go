// Package block is the interface between the users of a disk and its providers: a virtio-blk device
// or a volume pool above, a RAM disk, an image file, a mirror or a hardware driver below. Each
// layer takes a Disk and provides a Disk, so they stack in any order.
//
// Requests are reused, so a layer allocates nothing per request, and they are submitted and
// completed in batches, so that one doorbell or interrupt serves many.
//
// Imports allowed: none.
package block
