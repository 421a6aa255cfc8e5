// Package compattest checks that programs which were written against a release still compile. It has only tests.
package compattest
