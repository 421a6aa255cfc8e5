// Package poolcmd has ringoctl pool, disk and san.
package poolcmd
