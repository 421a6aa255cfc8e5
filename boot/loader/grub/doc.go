// Package grub does what GRUB would do with its configuration until a kernel is loaded:
// it runs the script, makes the menu, and takes the default entry. Of GRUB's commands it
// has those that lead there; what is for screens and keyboards does nothing.
//
// A configuration is a guest's. What a script may do, read and keep is limited.
//
// Imports allowed: boot/loader, internal/limits.
//
// Sources: GNU GRUB Manual 2.06, chapters "Writing full configuration files directly"
// and "The list of available commands"; UAPI Group, "Boot Loader Specification".
package grub
