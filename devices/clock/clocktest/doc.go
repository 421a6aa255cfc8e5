// Package clocktest has Fake, a devices.Clock that tests advance by hand, and that can move between two readings.
//
// Imports allowed: devices.
package clocktest
