// Package extlinux reads the menu of EXTLINUX and SYSLINUX, which Alpine has, and of boot
// loaders that have taken over its form.
//
// Imports allowed: boot/loader, internal/limits.
//
// Sources: Syslinux Project, "Config" and "Menu".
package extlinux
