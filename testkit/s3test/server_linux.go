package s3test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// The server's only credentials. Secret is their form in a target's secret.
const (
	AccessKey = "RINGOTESTACCESS"
	SecretKey = "ringo-test-secret-key"
	Secret    = AccessKey + ":" + SecretKey
)

// Server is a running SeaweedFS or MinIO.
type Server struct {
	Port   string
	CA     string // its self-signed certificate, which is for 127.0.0.1 and for QEMU's 10.0.2.2
	CAFile string
	Client *minio.Client

	t            testing.TB
	program, dir string
	process      *os.Process
}

// Start runs SeaweedFS until the test ends. It skips the test in the quick
// tier, or if the build folder lacks the server.
func Start(t testing.TB, build string) *Server {
	s := prepare(t, build, "seaweedfs", "weed")
	users := fmt.Sprintf(`{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}`, AccessKey, SecretKey)
	args := []string{
		"-logtostderr", "server", "-dir=" + s.dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.electionTimeout=200ms", "-master.heartbeatInterval=50ms",
		"-master.volumeSizeLimitMB=1024",
		"-volume.max=1000", "-volume.minFreeSpace=0", "-filer", "-filer.localSocket=" + s.dir + "/filer.sock", "-s3", "-s3.port.iceberg=0", "-s3.localSocket=" + s.dir + "/s3.sock",
		"-s3.config=" + s.write("users.json", users), "-s3.cert.file=" + s.CAFile, "-s3.key.file=" + s.dir + "/private.key",
	}
	flags := []string{"s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc"}
	ports := freePorts(t, len(flags))
	for i, flag := range flags {
		args = append(args, "-"+flag+"="+ports[i])
	}
	t.Cleanup(func() {
		for _, port := range ports { // it makes these whatever TMPDIR says
			sockets, _ := filepath.Glob("/tmp/seaweedfs-*-" + port + ".sock")
			for _, name := range sockets {
				_ = os.Remove(name)
			}
		}
	})
	s.run(ports[0], args)
	return s
}

// StartMinIO runs MinIO until the test ends. It skips the test under the same
// conditions as Start.
func StartMinIO(t testing.TB, build string) *Server {
	s, port := prepare(t, build, "minio", "minio"), freePorts(t, 1)[0]
	s.run(port, []string{"server", "--quiet", "--address", "127.0.0.1:" + port, "--certs-dir", s.dir, filepath.Join(s.dir, "data")},
		"MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CI_CD=on")
	return s
}

// prepare finds the program that a step of scripts/install.sh installs, and makes a directory with a certificate.
func prepare(t testing.TB, build, step, program string) *Server {
	tier.Long(t)
	s := &Server{t: t}
	s.program, _ = filepath.Abs(filepath.Join(build, "cache", step, "bin", program))
	if _, err := os.Stat(s.program); err != nil {
		t.Skipf("%s is missing; scripts/install.sh %s installs it", program, step)
	}
	var err error
	s.dir, err = os.MkdirTemp("", program) // short, for its sockets
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(s.dir) })
	certificate, key := makeCertificate(t)
	s.CA, s.CAFile = certificate, s.write("public.crt", certificate) // MinIO expects these names
	s.write("private.key", key)
	return s
}

func (s *Server) write(name, text string) (path string) {
	path = filepath.Join(s.dir, name)
	require.NoError(s.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// run starts the program, and waits until it answers at a port.
func (s *Server) run(port string, args []string, env ...string) {
	log, err := os.Create(filepath.Join(s.dir, "log"))
	require.NoError(s.t, err)
	defer log.Close()
	cmd := exec.Command(s.program, args...)
	cmd.Dir = s.dir
	cmd.Env = append(env, "HOME="+s.dir, "TMPDIR="+s.dir)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(s.t, cmd.Start())
	s.Port, s.process = port, cmd.Process
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		text, _ := os.ReadFile(log.Name())
		if s.t.Failed() {
			s.t.Logf("the end of the server's log:\n%s", text[max(0, len(text)-2000):])
		}
	})
	s.connect()
}

// connect waits until the server answers.
func (s *Server) connect() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.CA))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	s.t.Cleanup(transport.CloseIdleConnections)
	var err error
	s.Client, err = minio.New("127.0.0.1:"+s.Port, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Secure: true, Region: "us-east-1", Transport: transport, MaxRetries: 1,
	})
	require.NoError(s.t, err)
	s.await(func(ctx context.Context) error {
		_, err := s.Client.ListBuckets(ctx)
		return err
	})
}

func (s *Server) await(try func(context.Context) error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	for err := try(ctx); err != nil; err = try(ctx) {
		require.NoError(s.t, ctx.Err(), "%v", err)
		time.Sleep(100 * time.Millisecond)
	}
}

// Bucket makes an empty bucket, with versions and object locks or without, and returns its URL.
func (s *Server) Bucket(name string, locks bool) string {
	require.NoError(s.t, s.Client.MakeBucket(s.t.Context(), name, minio.MakeBucketOptions{ObjectLocking: locks}))
	s.await(func(ctx context.Context) error { // the volume server comes up last
		data := bytes.Repeat([]byte("probe"), 1<<10)
		o, err := s.Client.PutObject(ctx, name, "probe", bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{})
		if err != nil {
			return err
		}
		return s.Client.RemoveObject(ctx, name, "probe", minio.RemoveObjectOptions{VersionID: o.VersionID})
	})
	return "s3://127.0.0.1:" + s.Port + "/" + name
}

// Pause makes the server hang until resume is called.
func (s *Server) Pause() (resume func()) {
	require.NoError(s.t, s.process.Signal(syscall.SIGSTOP))
	return func() { require.NoError(s.t, s.process.Signal(syscall.SIGCONT)) }
}

func freePorts(t testing.TB, n int) (ports []string) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		_, port, _ := net.SplitHostPort(l.Addr().String())
		ports = append(ports, port)
	}
	return ports
}

// makeCertificate returns a certificate and its key in PEM format.
func makeCertificate(t testing.TB) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "s3test"}, IPAddresses: []net.IP{{127, 0, 0, 1}, {10, 0, 2, 2}}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(48 * time.Hour), KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	require.NoError(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
}
