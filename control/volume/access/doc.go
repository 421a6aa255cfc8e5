// Package access lets clients of the API read and write a disk at any offset, with several requests at once. It has
// the handles of volumes, and the parts that exports of VMs share with them.
package access
