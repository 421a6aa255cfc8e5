// Package microcode reads the files in which Intel and AMD give updates of their
// processors' microcode, and chooses the one that is for a processor.
//
// These forms of files are known; an archive may hold any of them:
//
//	Intel's     updates one after the other, as in the files of intel-ucode
//	AMD's       containers one after the other: a table of equivalent processors,
//	            then patches, as in microcode_amd_fam17h.bin
//	an archive  cpio, not compressed, with such files below kernel/x86/microcode,
//	            as boot loaders give it to Linux
//
// Choose allocates nothing and calls nothing of the Go runtime, because it runs before
// that. Check says in words what is wrong with a file.
//
// Imports allowed: none.
//
// Sources: Intel SDM volume 3A, section "Microcode Update Facilities"; the Linux kernel's documentation, "The Linux
// Microcode Loader", for the archive. AMD describes its container nowhere, so its layout is taken from the files in the
// linux-firmware package.
package microcode
