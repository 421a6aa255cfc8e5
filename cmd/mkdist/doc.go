// Command mkdist packs what "make dist" gives away: a Debian package, the same files as
// an archive for other systems, and ringoctl and the provider for OpenTofu for each system.
//
//	mkdist [-here] [-provider] [-version VERSION] -o DIR
//
// It is called in the folder of go.mod, after image and demonstration are in build. The
// same sources give the same bytes.
//
// Sources: deb(5), deb-control(5) and ar(5) of Debian; Debian Policy Manual, chapter 12
// "Documentation".
package main
