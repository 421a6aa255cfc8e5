package qemutests

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
)

// Scraper is an HTTP client with the administrator's certificate, as Prometheus would be.
func (n *Managed) Scraper() *http.Client {
	c, roots := n.Config, x509.NewCertPool()
	roots.AddCert(c.Authority)
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{
		RootCAs: roots, ServerName: c.Node,
		Certificates: []tls.Certificate{{Certificate: [][]byte{c.User.Certificate.Raw}, PrivateKey: c.User.Key}},
	}}}
}

// GetText is the body of a successful GET.
func GetText(ctx context.Context, c *http.Client, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	r, err := c.Do(request)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	p, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, r.Status, p)
	}
	return string(p), err
}

var heapMetric = regexp.MustCompile(`(?m)^ringo_host_memory_bytes\{.*\} (\S+)$`)

// Heap is the node's host memory by /metrics, of all owners together.
func (n *Managed) Heap(ctx context.Context, scraper *http.Client) (sum float64, err error) {
	text, err := GetText(ctx, scraper, "https://"+n.Config.Address+"/metrics")
	if err != nil {
		return 0, err
	}
	for _, m := range heapMetric.FindAllStringSubmatch(text, -1) {
		v, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return 0, err
		}
		sum += v
	}
	if sum == 0 {
		return 0, errors.New("/metrics has no ringo_host_memory_bytes")
	}
	return sum, nil
}
