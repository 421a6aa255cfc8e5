// Package loader is what the readers of boot configurations have in common: the file
// systems of a disk, as they see them, and the kernel that a configuration chooses.
//
// Imports allowed: boot/image, internal/limits.
package loader
