// Package fat lists the directories of FAT12, FAT16 and FAT32 volumes. A guest may have written anything to a volume, so
// the reads of each are bounded.
//
// Imports allowed: none.
//
// Sources: Microsoft Extensible Firmware Initiative FAT32 File System Specification 1.03.
package fat
