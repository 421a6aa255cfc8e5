// Package seal encrypts all that an installed node keeps on its boot disks, under one random Key:
//
//   - The bundle is a file in an outer archive, in which only microcode stays readable.
//   - The partitions of the settings and of the pool are encrypted as a whole.
//
// The key is stored twice. The key slot of the boot medium has it sealed to the server's TPM. The outer archive has it
// encrypted for the installation's key folder, which is the way back if the TPM is lost.
//
// docs/internals/sealing.md has the formats and the failure cases.
package seal
