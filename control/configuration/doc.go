// Package configuration edits ringo.yaml, and the settings that a cluster shares.
package configuration
