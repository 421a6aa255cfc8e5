// Package fencetest is the conformance suite of block.Shared and block.Registry. It runs on both
// initiators and on the fakes that stand in for them in simulations, so that those promise no more than
// an initiator keeps.
//
// Imports allowed: storage/block.
package fencetest
