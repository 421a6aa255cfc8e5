// Package linuxio has what the programs in Linux guests share: requests to a disk past the Go
// runtime, the kernel's idle time, and the start of a NIC.
//
// Source: Linux include/uapi/linux/aio_abi.h.
package linuxio
