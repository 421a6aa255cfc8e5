// Package nvram is what a machine keeps while it is powered off: its UEFI variables, the offset
// of its clock and its generation ID. The node stores the encoded record with the VM.
//
// The record is a snapshot stream with one section, schema "nvram".
//
// Imports allowed: snapshot.
package nvram
