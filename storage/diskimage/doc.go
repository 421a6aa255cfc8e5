// Package diskimage reads the virtual disk in an image file once from start to end, in order to convert it. It knows
// VMDK, VHD, VHDX, VDI and qcow2. Open refuses an image that it cannot read completely, such as a differencing image,
// and says what kind it is. OpenChain reads such an image with its parents.
//
// Files are untrusted. Tables are read in pieces, so that no field decides how much memory is used. An image whose
// tables and blocks add up to more bytes than its file has is refused, so the work and the output are bounded by the
// file's length.
//
// Imports allowed: internal/lazyregexp, internal/limits, storage/inflate, storage/qcow2, storage/sparse.
//
// Sources: VMware, Virtual Disk Format 5.0; Microsoft, Virtual Hard Disk Image Format
// Specification, and [MS-VHDX]; QEMU, docs/interop/qcow2.txt. SEsparse has no specification;
// its layout is the one that QEMU reads.
package diskimage
