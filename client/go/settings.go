package kathikon

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"kathikon.example/kathikon.git/client/go/internal/setting"
)

const httpPortOffset = 80 // default offset of a node's HTTP port from its client port

// Config holds the cluster's addresses and the client's credentials. An empty field is read from
// the environment variable named next to it. Without URL or KATHIKON_URL, the addresses are derived
// from KATHIKON_NODES, which defaults to 127.0.0.1.
type Config struct {
	URL       string        // comma-separated HTTP addresses, such as http://queue1:7680; KATHIKON_URL
	Timeout   time.Duration // limit for each call, including retries; KATHIKON_TIMEOUT, default 10 s
	Token     string        // access token; KATHIKON_TOKEN
	TokenFile string        // file with the access token, read on each request; KATHIKON_TOKEN_FILE
	CA        string        // PEM file of the cluster's certificate authority; KATHIKON_TLS_CA
	Cert, Key string        // PEM files for mutual TLS; KATHIKON_TLS_CERT, KATHIKON_TLS_KEY
	// Spool is a directory that `kathikon relay --spool` serves; KATHIKON_SPOOL. If the cluster is
	// unreachable or full, the client writes new jobs there. Batch members are never spooled.
	Spool string `json:"-"`
	// Tracing connects the client, and the workers that use it, to a library such as OpenTelemetry.
	Tracing *Tracing `json:"-"`
	// Log receives the client's warnings. The default is the same as for [WorkerConfig.Log].
	Log Logger `json:"-"`
	// HTTP replaces the network transport in tests. See package kathikontest.
	HTTP http.RoundTripper `json:"-"`
}

// settingReader reads settings, and keeps the first error.
type settingReader struct{ err error }

// clean returns the setting without padding and quotes, or "" if it is invalid.
func (r *settingReader) clean(name, text string) string {
	value, err := setting.Clean(name, text)
	if err != nil && r.err == nil {
		r.err = &Error{Kind: ErrInvalid, Field: name, Detail: err.Error()}
	}
	return value
}

// variable returns a variable's setting. It rejects a trailing comment, which systemd and Docker keep in the value.
func (r *settingReader) variable(name string) string {
	value := r.clean(name, os.Getenv(name))
	if strings.Contains(value, "#") && r.err == nil {
		if _, err := os.Stat(value); err != nil {
			r.err = &Error{Kind: ErrInvalid, Field: name, Detail: name + " has a trailing comment; put the comment on a separate line"}
		}
	}
	return value
}

// fill sets an empty field to an environment variable's value.
func (r *settingReader) fill(field *string, name string) {
	if *field == "" {
		*field = r.variable(name)
	}
}

func (c Config) withEnvironment() (_ Config, err error) {
	var read settingReader
	// A blank field stays as it is, so that it causes an error instead of selecting the variable.
	c.URL, c.Token = or(read.clean("URL", c.URL), c.URL), or(read.clean("Token", c.Token), c.Token)
	if c.Timeout < 0 {
		return c, invalid("Timeout", "expected a positive duration, not %s", c.Timeout)
	} else if c.Timeout == 0 {
		// The default is longer than a failover, but shorter than a web server's timeout.
		text := or(read.variable("KATHIKON_TIMEOUT"), "10s")
		if c.Timeout, err = time.ParseDuration(text); err != nil || c.Timeout <= 0 {
			return c, invalid("KATHIKON_TIMEOUT", "expected a duration with a unit, such as 30s or 500ms, not %q", text)
		}
	}
	c.Timeout = shortest(c.Timeout, maxDelay) // keeps the arithmetic on deadlines from overflowing
	if c.HTTP == nil {                        // a test's jobs must not reach a real relay
		read.fill(&c.Spool, "KATHIKON_SPOOL")
	}
	read.fill(&c.CA, "KATHIKON_TLS_CA")
	read.fill(&c.Cert, "KATHIKON_TLS_CERT")
	read.fill(&c.Key, "KATHIKON_TLS_KEY")
	c.Key = or(c.Key, c.Cert)
	// A numeric KATHIKON_TOKEN is a lease token, which `kathikon work` sets for the commands that
	// it runs. The CLI then passes its access token in KATHIKON_USER_TOKEN. KATHIKON_USER_TOKEN is
	// read last, so that a command can set its own access token.
	if c.Token == "" && c.TokenFile == "" {
		if named := read.variable("KATHIKON_TOKEN"); strings.Trim(named, "0123456789") != "" {
			c.Token = named
		} else if c.TokenFile = read.variable("KATHIKON_TOKEN_FILE"); c.TokenFile == "" {
			c.Token = read.variable("KATHIKON_USER_TOKEN")
		}
	}
	var clientPorts string
	if read.fill(&c.URL, "KATHIKON_URL"); c.URL == "" {
		clientPorts = or(read.variable("KATHIKON_NODES"), "127.0.0.1")
	}
	if read.err != nil {
		return c, read.err
	}
	c.URL, err = c.nodes(clientPorts)
	return c, err
}

func invalid(field, format string, args ...any) error {
	return &Error{Kind: ErrInvalid, Field: field, Detail: fmt.Sprintf(field+": "+format, args...)}
}

// or returns the first nonzero value.
func or[T comparable](values ...T) T {
	var none T
	for _, one := range values {
		if one != none {
			return one
		}
	}
	return none
}

// nodes returns the comma-separated HTTP addresses from c.URL. If c.URL is empty, it adds 80 to
// each port in clientPorts, which is the value of KATHIKON_NODES.
func (c Config) nodes(clientPorts string) (string, error) {
	name, list, port, above, scheme := "URL", c.URL, 7680, 0, "http://"
	if list == "" {
		name, list, port, above = "KATHIKON_NODES", clientPorts, 7600, httpPortOffset
		if c.CA != "" {
			scheme = "https://"
		}
	}
	var nodes []string
	for _, part := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		isBare := !strings.Contains(part, "://")
		if strings.Contains(part, ":") && net.ParseIP(part) != nil { // an IPv6 address without a port
			part = "[" + part + "]"
		}
		if isBare {
			part = scheme + part
		}
		at, err := url.Parse(part)
		if err != nil || at.Hostname() == "" || !strings.HasPrefix(at.Scheme, "http") || strings.Trim(at.Path, "/") != "" || at.User != nil {
			shown := part[strings.LastIndex(part, "@")+1:] // keeps a password out of the message
			return "", invalid(name, "%s is not a valid node address (example: queue1:%d)", shown, port)
		}
		number, err := strconv.Atoi(or(at.Port(), strconv.Itoa(port)))
		if err != nil || number+above > 65535 {
			return "", invalid(name, "%s: the HTTP port (this port + %d) exceeds 65535; set KATHIKON_URL to the nodes' HTTP addresses", part, above)
		}
		if isBare || at.Port() != "" {
			at.Host = net.JoinHostPort(at.Hostname(), strconv.Itoa(number+above))
		}
		nodes = append(nodes, at.Scheme+"://"+at.Host)
	}
	if len(nodes) == 0 {
		return "", invalid(name, "the list contains no node address")
	}
	return strings.Join(nodes, ","), nil
}

var tokenForm = regexp.MustCompile(`^kth[!-~]{1,509}$`)

// fullConfig returns the client's settings with their access token.
func (c *Client) fullConfig() Config {
	config := c.config
	if c.secret != nil {
		config.Token = *c.secret
	}
	return config
}

// authorization returns the value of the Authorization header, or nil if there is no access token.
// The token is sent only in this header.
func (c *Client) authorization() ([]string, error) {
	var good []string
	if last := c.token.Load(); last != nil {
		good = *last
	}
	text, file := c.fullConfig().Token, c.config.TokenFile
	if text+file == "" || text != "" && good != nil { // only a file can change
		return good, nil
	}
	var read settingReader
	if info, err := os.Stat(file); text == "" && err == nil && info.Mode().IsRegular() { // a pipe could be read only once
		bytes, _ := os.ReadFile(file)
		text = read.clean(file, string(bytes))
	}
	if _, value, found := strings.Cut(text, "="); found && !tokenForm.MatchString(text) { // NAME=token, as in a systemd or shell file
		text = read.clean(or(file, "Token"), value)
	}
	if tokenForm.MatchString(text) {
		good = []string{"Bearer " + text}
		c.token.Store(&good)
	} else if good == nil && read.err != nil {
		return nil, read.err
	} else if good == nil {
		// Never send text that is not an access token, because it may be an unrelated secret.
		return nil, invalid("Token", "%s does not contain a valid access token", or(file, "the setting"))
	}
	return good, nil
}

// The cluster's limits and its default for the lifetime of a session.
const minSessionMS, maxSessionMS, defaultSessionMS = 2000, 86_400_000, 60_000

// The default and the limit of KATHIKON_DEPLOY_WAIT_MS.
const defaultDeployWaitMS, maxDeployWaitMS = 600_000, 86_400_000

// readMilliseconds returns the number in an environment variable, or unset if the variable is empty.
func readMilliseconds(name string, unset, least, most int) (int, error) {
	var read settingReader
	text := read.variable(name)
	if text == "" {
		return unset, read.err
	}
	ms, err := strconv.Atoi(text)
	if err != nil || ms < least || ms > most {
		return 0, invalid(name, "expected an integer from %d to %d, not %q", least, most, text)
	}
	return ms, nil
}
