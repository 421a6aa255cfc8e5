// Package admission is a node's admission control for memory. It keeps two accounts that
// together never exceed the machine's RAM.
//
// Guest memory: a VM's RAM, or a dynamic VM's minimum, is reserved when it starts, and the frames
// of RAM disks as they are written. Package overcommit lends the rest to dynamic VMs.
//
// Host memory, the Go heap: every owner (a VM, a pool, the network stacks, the API) charges
// its account before it allocates. The heap has a reserve of its own. What the owners need
// beyond that is taken from unreserved guest memory, and is refused when there is none.
// Memory that nobody has charged is measured and counts in the same way.
//
// Caches may borrow a quarter of what is left of both. That counts nowhere, and they give it back when it is needed.
package admission
