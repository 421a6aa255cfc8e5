// Package pools makes and changes cluster pools and local pools.
package pools
