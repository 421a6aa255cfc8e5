// Package clocktest has Fake, a devices.Clock that tests advance by hand.
//
// Imports allowed: devices.
package clocktest
