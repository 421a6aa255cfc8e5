// Package tofutest tests the provider in cmd/terraform-provider-ringo against nodes of servertest: with the real
// tofu, and in one short test without it. It has only tests; they are here so that the provider's module need not
// require the server.
//
// Sources: OpenTofu's documentation of its command line.
package tofutest
