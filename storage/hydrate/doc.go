// Package hydrate lets a guest use a volume while that is still being filled from a slow source, such as a backup.
// docs/internals/live-restore.md has the format and the failure cases.
//
// The volume is divided into segments. A segment is missing until the volume has its content, and present from then
// on. The map of the present segments is stored on a second, small disk.
//
//   - A read of missing segments first fetches them into the volume.
//   - A write fetches the missing segments that it covers only in part, and makes all that it touches present.
//   - A discard fetches nothing. The segments that it covers become present.
//   - Copy fetches the rest.
//
// Invariants:
//
//  1. A segment never becomes missing again while the disk is open. So a request for present segments needs no lock.
//  2. Only the holder of the range lock writes to a missing segment or makes it present. So fetched data never lands
//     on top of a guest's write.
//  3. The stored map names a segment only after the volume has been flushed with its content.
//  4. A guest's flush completes only when the stored map names every segment that the guest had changed before.
//     After a power cut any other segment can be fetched again, which loses only unflushed writes.
//  5. Nothing is assumed about the volume's content in a missing segment, since a power cut may have left some there.
//
// Imports allowed: internal/oplock, internal/wait, storage/block, storage/layer.
package hydrate
