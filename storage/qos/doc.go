// Package qos decides when the requests of a disk's users go to the disk:
//
//   - Limiter holds one user to limits for IOPS and bandwidth;
//   - Device gives the parties that use one device equal shares of it;
//   - Priority puts the node's own requests ahead of those that wait in a driver.
//
// None of them closes the disk below. They keep only requests that their users have under way,
// so their memory is bounded by the users' queues. Requests that had to wait are submitted
// by a goroutine of their user, never by a thread that completes requests.
//
// Imports allowed: internal/locked, storage/block, storage/burst.
package qos
