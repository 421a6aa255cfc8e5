// Package migrations starts and tracks migrations, also those of clones to their nodes.
package migrations
