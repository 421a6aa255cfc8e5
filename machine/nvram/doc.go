// Package nvram is what a machine keeps while it is powered off: its UEFI variables, the offset
// of its clock, its generation ID and the NV memory of its TPM. The node stores the encoded record
// with the VM.
//
// The record is a snapshot stream with a section of schema "nvram", followed by one of schema "tpm-nv" if the machine
// has ever had a TPM. The record of a VM on an encrypted pool is sealed (sealed.go).
//
// Imports allowed: snapshot.
package nvram
