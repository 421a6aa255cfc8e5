// Package vsphere reads VMs and their files from a vCenter Server or an ESXi host. It runs on nodes and on PCs.
// Only Session.ShutDown, TakeSnapshot and RemoveSnapshots change anything on the server.
//
// The package implements SOAP itself, because govmomi's types are too large for the node's image. The tests use
// govmomi's simulator. The server is untrusted: each call is bounded in time and memory.
//
// Sources: VMware, vSphere Web Services API Reference.
package vsphere
