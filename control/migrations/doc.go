// Package migrations starts and tracks live migrations.
package migrations
