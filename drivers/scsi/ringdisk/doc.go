// Package ringdisk makes block devices of the logical units that a driver VM serves through
// internal/scsiring. A Card is an adapter, and outlives its driver VM; a Run is one life of that VM.
// A Disk is recognized by its identity in every run, so a restart only delays its requests.
//
// A disk uses one path at a time. Only a Fibre Channel or SAS unit with a WWN can have paths through several
// cards, so a driver VM cannot take over another's RAID volumes. A write that was lost with its path may
// still be executed. Nothing is sent to its disk until a LUN reset has ended it; where there is no fabric
// that could hold the command, the reset of the card is enough.
//
// A Fabric takes the paths to the targets of SANs away from the disks, for multipath over all cards.
//
// Imports allowed: drivers/diskio, drivers/scsi, internal/scsiring, storage/block.
package ringdisk
