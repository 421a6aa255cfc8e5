// Package s3test runs SeaweedFS or MinIO on loopback, as an S3 server with TLS and object locks.
//
// Imports allowed: testkit/tier.
package s3test
