// Package browser is a test helper on chromedp: it opens pages in a headless Chromium and acts on
// them as a user does, with real clicks and keys. The browser reaches only 127.0.0.1.
//
// Imports allowed: testkit/tier.
package browser
