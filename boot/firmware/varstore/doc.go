// Package varstore reads and changes the UEFI variables in an image of OVMF's flash, while no firmware runs on it. The guest
// may have written anything to that image.
//
// Imports allowed: none.
//
// Sources: UEFI Specification, chapters 3 "Boot Manager" and 10 "Device Path Protocol"; EDK II's VariableFormat.h and
// SystemNvDataGuid.h.
package varstore
