// Package packlinux has what all VMs need that boot the driver pack's Linux: the driver VMs of node/drivervm, and the
// helpers of node/filevm. Neither is trusted, and neither may boot twice in the same memory.
package packlinux
