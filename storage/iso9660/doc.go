// Package iso9660 makes CD images: a few files in one directory, which any guest can mount. Rock
// Ridge gives the files their real names and permissions. It also finds files in such images, on
// the disk that a node boots from.
//
// Imports allowed: storage/block.
//
// Sources: ECMA-119, 4th edition; SUSP 1.12; RRIP 1.10; Joliet.
package iso9660
