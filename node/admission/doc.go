// Package admission is a node's admission control for memory. It keeps two accounts that
// together never exceed the machine's RAM.
//
// Guest memory: a VM's RAM is reserved in full when it starts, and the frames of RAM disks as
// they are written.
//
// Host memory, the Go heap: every owner (a VM, a pool, the network stacks, the API) charges
// its account before it allocates. The heap has a reserve of its own. What the owners need
// beyond that is taken from unreserved guest memory, and is refused when there is none.
// Memory that nobody has charged is measured and counts in the same way.
//
// Imports allowed: memory/budget.
package admission
