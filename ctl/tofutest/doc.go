// Package tofutest tests the provider in cmd/terraform-provider-ringo with the real tofu, against nodes of
// servertest. It has only tests; they are here so that the provider's module need not require the server.
//
// Sources: OpenTofu's documentation of its command line.
package tofutest
