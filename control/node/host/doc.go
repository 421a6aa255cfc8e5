// Package host describes the node itself: its status, health and hardware.
package host
