// Package keycmd implements ringoctl init, key, certificate and secret.
package keycmd
