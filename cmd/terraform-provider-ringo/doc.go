// Command terraform-provider-ringo is the provider for OpenTofu and Terraform. It is a module of its own,
// so that nothing else depends on the plugin framework. docs/operate/automation.md describes its use, and
// ctl/tofutest tests it with the real tofu.
//
// Each resource is a table of fields, from which schema, plan and state follow (fields.go, plan.go), and
// a backend that talks to the nodes.
//
// Sources: the documentation of terraform-plugin-framework, and Terraform's resource instance change
// lifecycle.
package main
