// Package vmgenid is the VM generation ID: 16 bytes in a page of ROM that change when the VM is
// reverted or cloned. A guest then reseeds its random numbers, and a domain controller
// replicates anew.
//
// Imports allowed: devices, memory, snapshot.
//
// Source: Microsoft, "Virtual Machine Generation ID", 2012.
package vmgenid
