// Package nvmetcp is an NVMe/TCP initiator. A namespace is opened as a Registry, which many nodes
// write to, or as the Disk of one VM. The caller supplies the connections.
//
// Each portal is a path with a controller of its own, which has an admin queue and I/O queues.
// Type multipath keeps the paths connected and sends each request once, by a path in the best ANA
// state. Registry adds keys to that. Disk is a layer above it that holds and repeats requests.
//
// NVMe has no command that ends a lost controller. So Disk repeats an unanswered write only after
// that controller's keep-alive timer must have expired. Nor does any command prove an abort after the
// fact, so an abort whose outcome is open leaves a marker among the namespace's registrations.
//
// Targets are untrusted: no length, offset or tag from a target is used before it was checked
// against the command.
//
// Sources: NVM Express Base Specification 2.1, NVM Command Set Specification 1.1, NVMe over TCP
// Transport Specification 1.1.
//
// Imports allowed: internal/crc32c, internal/inplace, internal/oplock, storage/block, storage/burst.
package nvmetcp
