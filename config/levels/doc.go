// Package levels records which release introduced each key and value of ringo.yaml. A new key needs one line in
// keys.go. The key is then refused until the upgrade to its release is finalized.
//
// Imports allowed: internal/lazyregexp, internal/release, internal/yamltext.
package levels
