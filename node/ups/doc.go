// Package ups watches a node's uninterruptible power supply through a server of Network UPS Tools.
//
// Sources: RFC 9271, "Uninterruptible Power Supply (UPS) Management Protocol".
package ups
