// Package tpm is the interface of a TPM 2.0: a command response buffer (CRB) with locality 0, and the memory through
// which the guest's system asks its firmware for physical presence operations. An Engine executes the commands.
//
// A response becomes visible only when the NV memory that its command left is durable. The state is never saved in the
// middle of a command: it is saved as it was before, and a restored device executes the command again.
//
// Imports allowed: devices, snapshot.
//
// Source: Trusted Computing Group, PC Client Platform TPM Profile (PTP) Specification for TPM 2.0,
// revision 1.04, "CRB Interface".
package tpm
