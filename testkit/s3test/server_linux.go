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
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// The server's only credentials. Secret is their form in a target's secret.
const (
	AccessKey = "RINGOTESTACCESS"
	SecretKey = "ringo-test-secret-key"
	Secret    = AccessKey + ":" + SecretKey
)

var errMissing = errors.New("missing")

// Process is a running SeaweedFS or MinIO.
type Process struct {
	Port   string
	CA     string // its self-signed certificate, which is for 127.0.0.1 and for QEMU's 10.0.2.2
	CAFile string
	Client *minio.Client

	program, dir string
	ports        []string // Port is the first
	cmd          *exec.Cmd
	transport    http.Transport
}

// RunSeaweedFS runs that server until Close.
func RunSeaweedFS(ctx context.Context, build string) (*Process, error) {
	flags := []string{"s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc"}
	p, err := prepare(build, "seaweedfs", "weed", len(flags))
	if err != nil {
		return nil, err
	}
	users := fmt.Sprintf(`{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}`, AccessKey, SecretKey)
	args := []string{
		"-logtostderr", "server", "-dir=" + p.dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.electionTimeout=200ms", "-master.heartbeatInterval=50ms",
		"-master.volumeSizeLimitMB=1024",
		"-volume.max=1000", "-volume.minFreeSpace=0", "-filer", "-filer.localSocket=" + p.dir + "/filer.sock", "-s3", "-s3.port.iceberg=0", "-s3.localSocket=" + p.dir + "/s3.sock",
		"-s3.config=" + p.dir + "/users.json", "-s3.cert.file=" + p.CAFile, "-s3.key.file=" + p.dir + "/private.key",
	}
	for i, flag := range flags {
		args = append(args, "-"+flag+"="+p.ports[i])
	}
	if err = p.write("users.json", users); err == nil {
		err = p.run(ctx, args)
	}
	return p.orClose(err)
}

func runMinIO(ctx context.Context, build string) (*Process, error) {
	p, err := prepare(build, "minio", "minio", 1)
	if err != nil {
		return nil, err
	}
	return p.orClose(p.run(ctx, []string{"server", "--quiet", "--address", "127.0.0.1:" + p.Port, "--certs-dir", p.dir, filepath.Join(p.dir, "data")},
		"MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CI_CD=on"))
}

// prepare finds the program that a step of scripts/install.sh installs, and makes a directory with a certificate.
func prepare(build, step, program string, ports int) (_ *Process, err error) {
	p := &Process{}
	p.program, _ = filepath.Abs(filepath.Join(build, "cache", step, "bin", program))
	if _, err := os.Stat(p.program); err != nil {
		return nil, fmt.Errorf("%s is %w; scripts/install.sh %s installs it", program, errMissing, step)
	}
	if p.ports, err = freePorts(ports); err != nil {
		return nil, err
	}
	certificate, key, err := makeCertificate()
	if err != nil {
		return nil, err
	}
	if p.dir, err = os.MkdirTemp("", program); err != nil { // short, for its sockets
		return nil, err
	}
	// MinIO expects these names.
	p.Port, p.CA, p.CAFile = p.ports[0], certificate, filepath.Join(p.dir, "public.crt")
	return p.orClose(errors.Join(p.write("public.crt", certificate), p.write("private.key", key)))
}

func (p *Process) orClose(err error) (*Process, error) {
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Process) write(name, text string) error {
	return os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600)
}

// run starts the program, and waits until it answers.
func (p *Process) run(ctx context.Context, args []string, env ...string) error {
	log, err := os.Create(filepath.Join(p.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(p.program, args...)
	cmd.Dir = p.dir
	cmd.Env = append(env, "HOME="+p.dir, "TMPDIR="+p.dir)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	p.cmd = cmd
	if err := p.connect(ctx); err != nil {
		return fmt.Errorf("%w; %s", err, p.endOfLog())
	}
	return nil
}

func (p *Process) endOfLog() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "log"))
	return "the end of the server's log:\n" + string(text[max(0, len(text)-2000):])
}

// Close ends the server, and deletes its data.
func (p *Process) Close() {
	p.transport.CloseIdleConnections()
	if p.cmd != nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	}
	for _, port := range p.ports { // SeaweedFS makes these whatever TMPDIR says
		sockets, _ := filepath.Glob("/tmp/seaweedfs-*-" + port + ".sock")
		for _, name := range sockets {
			_ = os.Remove(name)
		}
	}
	_ = os.RemoveAll(p.dir)
}

// connect waits until the server answers.
func (p *Process) connect(ctx context.Context) (err error) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.CA))
	p.transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	p.Client, err = minio.New("127.0.0.1:"+p.Port, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Secure: true, Region: "us-east-1", Transport: &p.transport, MaxRetries: 1,
	})
	if err != nil {
		return err
	}
	return await(ctx, func(ctx context.Context) error {
		_, err := p.Client.ListBuckets(ctx)
		return err
	})
}

// await returns try's last error if it has not succeeded in two minutes.
func await(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		if err := try(ctx); err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// MakeBucket makes an empty bucket, with versions and object locks or without, and returns its URL.
func (p *Process) MakeBucket(ctx context.Context, name string, locks bool) (string, error) {
	if err := p.Client.MakeBucket(ctx, name, minio.MakeBucketOptions{ObjectLocking: locks}); err != nil {
		return "", err
	}
	err := await(ctx, func(ctx context.Context) error { // the volume server comes up last
		data := bytes.Repeat([]byte("probe"), 1<<10)
		o, err := p.Client.PutObject(ctx, name, "probe", bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{})
		if err != nil {
			return err
		}
		return p.Client.RemoveObject(ctx, name, "probe", minio.RemoveObjectOptions{VersionID: o.VersionID})
	})
	return "s3://127.0.0.1:" + p.Port + "/" + name, err
}

func freePorts(n int) (ports []string, _ error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		_, port, _ := net.SplitHostPort(l.Addr().String())
		ports = append(ports, port)
	}
	return ports, nil
}

// makeCertificate returns a certificate and its key in PEM format.
func makeCertificate() (certificate, key string, _ error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "s3test"}, IPAddresses: []net.IP{{127, 0, 0, 1}, {10, 0, 2, 2}}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(48 * time.Hour), KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return "", "", err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})), err
}
