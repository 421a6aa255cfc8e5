// Package imagefile tells by its content whether a file can serve as a disk: it recognises the
// formats that Ringo cannot read, so that they are not taken for raw disks, images that lack
// their end, and partition tables made for another sector size. What it does not recognise is a
// raw disk.
//
// Imports allowed: storage/qcow2, storage/sparse.
package imagefile
