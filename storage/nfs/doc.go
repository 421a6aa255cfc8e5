// Package nfs opens a folder on an NFS server as a share.FS. It speaks version 4.2 or 4.1, or else 3, over TCP
// from a reserved port, as root. The caller supplies the connections.
//
// Servers are untrusted: each answer has a bounded size, and each operation a deadline. When a server refuses,
// the error names the setting to change there.
//
// storage/nfs/lun makes a LUN of a file on a share.
//
// Imports allowed: internal/limits, internal/reservedport, storage/nfs/nfs3, storage/nfs/nfs4,
// storage/nfs/proto, storage/nfs/rpc, storage/nfs/xdr, storage/share.
package nfs
