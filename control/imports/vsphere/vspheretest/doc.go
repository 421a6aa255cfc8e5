// Package vspheretest is a vSphere server for tests. It puts govmomi's simulator behind a proxy that adds what the
// simulator lacks: the files of disks and snapshots, their locks, changed-block tracking, and the export of a
// snapshot. These additions follow VMware's documents, and have not been compared with a real host.
package vspheretest
