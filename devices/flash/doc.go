// Package flash is the NOR flash in which UEFI firmware keeps its variables. The guest reads it
// as ROM, without an exit; its writes are commands of Intel's set. Each operation is complete
// at once. There is no CFI query and no lock.
//
// Imports allowed: devices, memory, snapshot.
//
// Source: Intel StrataFlash Memory (J3) datasheet, "Command Definitions".
package flash
