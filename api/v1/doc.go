// Package v1 holds the types of the HTTP API below /v1: what a node answers and
// takes as JSON. frontend/server makes them, ringoctl and other Go programs read them.
// The node serves the paths with these types as an OpenAPI description at
// /v1/openapi.json; the tags doc, enum, minimum and the like are for that.
//
// Sizes are bytes, times RFC 3339, durations seconds. A definition has the keys of
// ringo.yaml. Text that a guest or a user wrote is text: whoever shows it must not
// interpret it.
//
// Imports allowed: api/errcode.
//
// Sources: docs/reference/api.md; docs/reference/bundle.md for the definitions.
package v1
