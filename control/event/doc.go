// Package event is the feed of change events that clients watch.
package event
