// Package bind registers operations with huma by reflection. huma.Register is
// generic, and each instance of it adds about 25 KiB to the image; here all
// operations share two instances. huma still makes the schemas, and validates
// parameters and bodies.
//
// An input is a struct as huma defines it, with the tags path, query, header
// and required, and the fields Body and RawBody. A parameter is a string, a
// list of strings, an integer, a boolean or a time.
package bind
