// Package task runs long operations in the background, and publishes their progress.
package task
