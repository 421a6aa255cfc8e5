// Command lint is staticcheck with the analyzers of go vet added. It takes staticcheck's flags and configuration.
//
// Both programs spend most of their time on loading and type-checking packages. Together, they do that once.
//
// It is a module of its own, so that programs which import Ringo's API do not depend on the linters.
package main
