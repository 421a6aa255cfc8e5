// Package pools makes and changes cluster pools.
package pools
