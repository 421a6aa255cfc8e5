// Package imagefile tells by its content whether a file can serve as a disk: it recognises the
// formats that are no raw disks, images that lack their end, and partition tables made for
// another sector size. What it does not recognise is a raw disk. A [Stream] decompresses an
// upload, and says whether package diskimage has to convert it.
//
// Imports allowed: internal/limits, memory/budget, storage/diskimage, storage/qcow2, storage/sparse.
//
// Sources: The .xz File Format 1.2.1; RFC 8878, Zstandard.
package imagefile
