// Package fwcfg is the firmware configuration device, from which OVMF and SeaBIOS read the
// memory map, the tables and the boot order: numbered items and named files, by a data port or
// by DMA. The guest cannot write to any of them.
//
// Imports allowed: devices, memory, snapshot.
//
// Source: QEMU's specification "QEMU Firmware Configuration (fw_cfg) Device".
package fwcfg
