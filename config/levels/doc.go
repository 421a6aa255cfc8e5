// Package levels knows with which release each key and value of ringo.yaml came. A new key needs one line in
// keys.go, and is then refused wherever an upgrade is not final.
//
// Imports allowed: internal/lazyregexp, internal/release, internal/yamltext.
package levels
