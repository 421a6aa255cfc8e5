// Package imagecheck judges the disk images of a bundle by their content. ringoctl refuses a
// bundle with such problems; a node only warns, and boots.
package imagecheck
