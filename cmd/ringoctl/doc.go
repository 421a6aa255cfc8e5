// Command ringoctl is the administrator's command line, for an ordinary PC. Its commands are in
// ctl/command; their tests, which run whole command lines, are here.
package main
