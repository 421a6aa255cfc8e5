// Package inventory remembers which disks and NICs the enumerated names in ringo.yaml mean, so
// that sda or eth0 never passes to another device when one is added or has failed.
package inventory
