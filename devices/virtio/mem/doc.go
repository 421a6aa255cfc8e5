// Package mem is virtio-mem: the host asks the guest to have more or less RAM, and the guest plugs
// and unplugs blocks of 2 MiB in a region above its other RAM. The region is a Hotplug slot of the
// VM's memory.Space, which alone records what is plugged.
//
// Imports allowed: devices, devices/virtio, memory, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.15 "Memory Device".
package mem
