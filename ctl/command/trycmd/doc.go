// Package trycmd implements ringoctl try.
package trycmd
