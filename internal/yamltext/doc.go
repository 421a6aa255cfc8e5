// Package yamltext parses YAML within limits. The library needs about 1 KiB for each value, which may
// be one byte of the text, so the values are counted before it runs.
//
// Imports allowed: internal/limits.
//
// Sources: YAML 1.2.2, chapters 6 to 9.
package yamltext
