// Package vmexport writes disks as qcow2 and stream-optimized VMDK images, in one pass, and VMs as OVA
// appliances.
//
// Sources: QEMU, docs/interop/qcow2; VMware, Virtual Disk Format 5.0; DMTF, DSP0243 (OVF 1.1).
package vmexport
