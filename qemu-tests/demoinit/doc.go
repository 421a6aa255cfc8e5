// Command demoinit is what u-root's init starts in the guest of the demonstration:
// it runs the script /bin/services and becomes the shell.
package main
