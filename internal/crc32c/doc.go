// Package crc32c computes CRC-32C over the data of disks, with half the instructions that hash/crc32 takes for long
// inputs. Its results are those of hash/crc32 with the Castagnoli polynomial.
//
// Imports allowed: none.
package crc32c
