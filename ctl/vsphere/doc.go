// Package vsphere reads VMs and their files from a vCenter Server or an ESXi host. Apart from
// Session.ShutDown it changes nothing there.
package vsphere
