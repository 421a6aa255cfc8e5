// Command ringo is the hypervisor's image: the only place where the nucleus, a
// vendor's backend, the VMs and the console are wired together.
//
// docs/reference/boot-options.md has the options of its command line.
package main
