package kathikon

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
)

// tls returns the TLS configuration, which rereads the files for each new connection.
func (c Config) tls() (*tls.Config, error) {
	found := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		roots, err := renewable(c.loadRoots)
		if err != nil {
			return nil, invalid("CA", "cannot load a PEM certificate from %s: %v", c.CA, err)
		}
		found.InsecureSkipVerify = true // VerifyConnection replaces the built-in checks
		found.VerifyConnection = func(state tls.ConnectionState) error {
			intermediates := x509.NewCertPool()
			for _, one := range state.PeerCertificates[1:] {
				intermediates.AddCert(one)
			}
			_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots(), Intermediates: intermediates})
			if err != nil { // with no KeyUsages, Verify requires a server certificate
				return err
			}
			return c.checkServerName(state.PeerCertificates[0], state.ServerName)
		}
	}
	if c.Cert != "" {
		pair, err := renewable(c.loadPair)
		if err != nil {
			return nil, invalid("Cert", "%s: %v", c.Cert, err)
		}
		found.GetClientCertificate = func(wanted *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if current := pair(); wanted.SupportsCertificate(current) == nil {
				return current, nil
			}
			return &tls.Certificate{}, nil // the node may not require a certificate
		}
	}
	return found, nil
}

var nodeName = regexp.MustCompile(`(?i)^node-[0-9]+\.kathikon$`)

// checkServerName returns an error unless the certificate names the dialed host or a node, because
// the CA may also serve other services. The handshake omits a host that is an IP address, so each
// configured address counts in that case.
func (c Config) checkServerName(certificate *x509.Certificate, host string) error {
	hosts := []string{host}
	if host == "" {
		hosts = nil
		for _, address := range strings.Split(c.URL, ",") {
			if parsed, err := url.Parse(address); err == nil && net.ParseIP(parsed.Hostname()) != nil {
				hosts = append(hosts, parsed.Hostname())
			}
		}
	}
	for _, one := range hosts {
		if certificate.VerifyHostname(one) == nil {
			return nil
		}
	}
	var names []string
	for _, name := range certificate.DNSNames {
		if nodeName.MatchString(name) {
			return nil
		}
		names = append(names, name)
	}
	for _, address := range certificate.IPAddresses {
		names = append(names, address.String())
	}
	return fmt.Errorf("the server's certificate is for %v, but must name %s or node-N.kathikon", names, strings.Join(hosts, ", "))
}

type fileReader func(path string) ([]byte, error)

// renewable loads a value from files, and returns a function that loads the value again. If that
// fails, for example in the middle of a renewal, the function returns the previous value.
func renewable[T any](load func(fileReader) (*T, error)) (func() *T, error) {
	var latest atomic.Pointer[T]
	first, err := load(os.ReadFile)
	latest.Store(first)
	return func() *T {
		if renewed, err := load(rereadPEM); err == nil {
			latest.Store(renewed)
		}
		return latest.Load()
	}, err
}

// rereadPEM returns the contents of a PEM file, or an error if the file is half written.
func rereadPEM(path string) ([]byte, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	text, err := os.ReadFile(path)
	rest := text
	for block := new(pem.Block); block != nil; {
		block, rest = pem.Decode(rest)
	}
	if err == nil && bytes.Contains(rest, []byte("-----BEGIN")) {
		err = fmt.Errorf("%s ends within a PEM block", path)
	}
	return text, err
}

func (c Config) loadRoots(read fileReader) (*x509.CertPool, error) {
	text, err := read(c.CA)
	roots := x509.NewCertPool()
	if err == nil && !roots.AppendCertsFromPEM(text) {
		err = errors.New("the file contains none")
	}
	return roots, err
}

func (c Config) loadPair(read fileReader) (*tls.Certificate, error) {
	chain, err := read(c.Cert)
	if err != nil {
		return nil, err
	}
	key, err := read(c.Key)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	return &pair, err
}
