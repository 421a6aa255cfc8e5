// Package badguest has only tests. They drive all devices of a whole VM with seeded random
// input that knows the structure of their queues, beside a well-behaved VM on the same switch and the
// same disk controller, and check what the host promises whatever a guest does:
//
//   - every call of a vCPU, a timer or a foreign thread takes bounded CPU time;
//   - a foreign thread, which also works for others, neither faults guest memory in nor waits
//     for a thread that does;
//   - heap and goroutines stay within the VM's budget, and the budget is given back;
//   - the VM pauses, resets and stops in time;
//   - the neighbour gets its frames and its data.
//
// A seed fixes the guest's actions but not the order of threads. A new virtio device is one
// line in the table in guest_test.go, and one of ringo-3's chip set an action in chipset_test.go,
// whose guest is also live-migrated.
//
// Imports allowed: none.
package badguest
