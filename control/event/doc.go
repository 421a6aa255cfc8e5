// Package event is the feed of change events that clients watch.
//
// Imports allowed: api/v1.
package event
