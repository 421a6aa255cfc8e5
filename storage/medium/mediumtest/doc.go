// Package mediumtest makes small boot disks, for tests of the code that updates them.
//
// Imports allowed: testkit/tier.
package mediumtest
