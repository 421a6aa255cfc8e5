// Package shares opens the shares of ringo.yaml by their names, and reads their files. All users of a share use one
// client and its connections. The full name of a file is SHARE/PATH.
//
// A share may also hold backups and the disks of other VMs, which a guest must not read through its CD drive. So a CD
// drive gets a file only if both its name, which no guest chooses, and its content show an ISO image.
package shares
