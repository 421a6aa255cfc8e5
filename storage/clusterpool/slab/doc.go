// Package slab is the format of a cluster pool on its LUNs: the header of a LUN, the labels that say
// which volume has each slab, and the header with which each leg begins. From these alone Rebuild
// finds the volumes again. A Leg is a list of slabs as a disk.
//
// Every block has one writer, and all of them are written with FUA. docs/internals/cluster-pool-format.md
// has the layout.
//
// Imports allowed: storage/block, storage/catalog, storage/clusterpool/checksum, storage/layer.
package slab
