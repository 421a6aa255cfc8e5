// Package modules loads the drivers of virtio devices into the kernel of a Linux
// guest, which Debian builds as modules. The guest's RAM disk has them in Dir.
package modules
