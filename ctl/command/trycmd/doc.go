// Package trycmd has ringoctl try.
package trycmd
