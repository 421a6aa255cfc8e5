// Package charset converts the descriptors that other products write to UTF-8. Its tables are large, so
// only ringoctl uses it.
//
// Imports allowed: internal/lazyregexp.
package charset
