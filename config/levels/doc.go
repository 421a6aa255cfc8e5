// Package levels records which release introduced each key and value of ringo.yaml. The row of a VM's key in
// api/bundle states its level, and any other key needs one line in keys.go. The key is then refused until the upgrade
// to its release is finalized.
//
// Imports allowed: api/bundle, internal/lazyregexp, internal/release, internal/yamltext.
package levels
