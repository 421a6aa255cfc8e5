// Package vmsource reads another hypervisor's VM and its disks for an import. The source is a vSphere server, or a
// folder with a .vmx file, a Proxmox VE configuration, or Hyper-V disks. Both nodes and ringoctl use the package;
// they differ only in how a disk gets into its volume.
//
// Sources are untrusted. No file is opened outside a Folder, and the number of
// files is limited.
package vmsource
