// Package diskimage reads the disk that an image file stands for, once and from its beginning to
// its end, for a conversion: VMDK, VHD, VHDX, VDI and qcow2. Open refuses by name what it cannot
// read whole, such as a differencing image. OpenChain reads such an image with its parents.
//
// Files are untrusted. Tables are read in pieces, so that no field decides how much memory is
// used, and an image whose tables and blocks take more bytes than its file has is refused, so that
// the work and the data follow the file's length.
//
// Imports allowed: internal/lazyregexp, internal/limits, storage/inflate, storage/qcow2, storage/sparse.
//
// Sources: VMware, Virtual Disk Format 5.0; Microsoft, Virtual Hard Disk Image Format
// Specification, and [MS-VHDX]; QEMU, docs/interop/qcow2.txt. SEsparse has no specification;
// its layout is the one that QEMU reads.
package diskimage
