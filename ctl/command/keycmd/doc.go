// Package keycmd has ringoctl init, key, certificate and secret.
package keycmd
