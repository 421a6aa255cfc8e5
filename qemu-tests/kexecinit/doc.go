// Command kexecinit is the only process of a Linux that starts Ringo by kexec. Its
// initial RAM disk has the image as /ringo, its command line as /ringo.options and
// its bundle as /ringo.bundle. The kernel's command line says how:
//
//	ringo.kexec=file   kexec_file_load: Linux puts everything where it likes
//	ringo.kexec=high   kexec_load, with everything above 4 GiB
//	ringo.kexec=split  the same, but image and bundle at the end of the memory below
//
// It follows the documentation of boot/entry's file format.
//
// Source: the Linux kernel's documentation, "The Linux/x86 Boot Protocol" and "The zero page".
package main
