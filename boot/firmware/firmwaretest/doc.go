// Package firmwaretest has files in the shapes of the real firmware's, for tests whose processor
// is too slow or too small for that.
//
// Imports allowed: boot/firmware.
package firmwaretest
