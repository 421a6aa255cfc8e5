// Package zeroed gives tests the memory of large fake disks, of which a test writes only a little.
//
// Imports allowed: none.
package zeroed
