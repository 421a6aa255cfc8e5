// Package selftest checks whether a machine can be trusted with VMs (docs/operate/self-test.md).
//
// It works on a node that has loaded no bundle, and so has opened no disk. It sends disks only reads and
// requests for their health, and networks only what a node without a bundle sends.
//
// Checks run one after the other, each with a time limit. One that hangs or panics fails, and the others
// still run. The report has no serial numbers and no addresses.
package selftest
