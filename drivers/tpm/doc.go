// Package tpm drives the server's own TPM 2.0, by polling, to seal and unseal a small secret. It knows the two
// interfaces that ACPI's table TPM2 can name without AML: the command response buffer (CRB), and the FIFO.
//
// A sealed secret is bound to the TPM's storage seed alone. It has no password and no policy, so an update of Ringo or of
// the firmware cannot lock a node out. The TPM keeps nothing: each operation derives the storage key anew.
//
// Imports allowed: none.
//
// Sources: Trusted Computing Group: TPM 2.0 Library, parts 2 and 3; PC Client Platform TPM Profile (PTP), chapters
// "FIFO Interface" and "CRB Interface"; ACPI Specification, "TPM2 table"; TPM v2.0 Provisioning Guidance, for the
// template of the storage key. The order of accesses that real TPMs need is that of Linux's tpm_crb.c and
// tpm_tis_core.c.
package tpm
