// Package background marks work that yields to guests: API requests, backups
// and scrubs. In the image it runs in the nucleus's background class. Elsewhere
// the marks have no effect.
//
// A mark covers one goroutine, and not the goroutines that it starts. So
// whatever a request leaves running, such as a VM, an iSCSI session or the
// cluster's heartbeats, keeps its priority. A mark locks the goroutine to its
// thread, so an iterator of iter.Pull must not be used both inside and outside
// a mark.
//
// Imports allowed: none.
package background
