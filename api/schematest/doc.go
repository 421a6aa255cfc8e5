// Package schematest generates code from the rows that declare a VM's settings in api/bundle, and fails when a
// generated file is stale. "go test ./api/schematest -update" rewrites these files:
//
//   - api/v1/definition_generated.go: v1.Definition and its parts
//   - control/vm/vms/definition_generated.go: their conversion from bundle.VM
//   - frontend/web/src/vm/schema.ts: the ranges, choices and defaults for the page's forms
//   - cmd/terraform-provider-ringo/vm_generated.go: the provider's attributes, with their ranges and defaults
//
// It imports none of these packages, so it runs while they do not compile.
package schematest
