// Command mkdist packs what "make dist" gives away: a Debian package, the same files as
// an archive for other systems, and ringoctl and the provider for OpenTofu for each system. It adds
// the image, the driver pack and the stock image as single files, and a bill of materials.
//
//	mkdist [-here] [-provider] [-version VERSION] -o DIR
//
// It is called in the folder of go.mod, after image and demonstration are in build. The
// same files there give the same bytes; docs/internals/releases.md says when those are the same.
//
// Sources: deb(5), deb-control(5) and ar(5) of Debian; Debian Policy Manual, chapter 12
// "Documentation"; the SPDX specification, version 2.3; the package URL specification.
package main
