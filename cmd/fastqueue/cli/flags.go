package cli

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/internal/input"
)

// defaultHTTPPort completes an address without a port.
const defaultHTTPPort = "9080"

func AddURLFlag(f *pflag.FlagSet, urls *[]string, usage string) {
	f.StringSliceVar(urls, "url", []string{DefaultURL}, usage)
}

// completeURLs replaces the addresses of --url by URLs, if a command has this flag.
func completeURLs(f *pflag.FlagSet) error {
	flag := f.Lookup("url")
	if flag == nil {
		return nil
	}
	list := flag.Value.(pflag.SliceValue)
	urls := list.GetSlice()
	for i, address := range urls {
		u, err := nodeURL(strings.TrimSpace(address))
		if err != nil {
			return fmt.Errorf("--url %q: %w", address, err)
		}
		urls[i] = u
	}
	return list.Replace(urls)
}

// nodeURL returns the base URL of a node. HOST becomes https://HOST:9080, and HOST:PORT becomes
// https://HOST:PORT. On this machine, they become http URLs.
func nodeURL(address string) (string, error) {
	full := address
	if !strings.Contains(address, "://") {
		if ip, err := netip.ParseAddr(address); err == nil && ip.Is6() {
			full = "[" + address + "]"
		}
		full = "https://" + full
	}
	u, err := url.Parse(full)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || full != address && (strings.HasPrefix(address, "http:/") || strings.HasPrefix(address, "https:/")) {
		return "", errors.New("use the address of a node: HOST, HOST:PORT or https://HOST:PORT")
	}
	if full != address {
		if u.Port() == "" {
			u.Host = net.JoinHostPort(u.Hostname(), defaultHTTPPort)
		}
		if auth.IsLoopback(u.Host) {
			u.Scheme = "http"
		}
	}
	return strings.TrimSuffix(strings.TrimRight(u.String(), "/"), "/v1"), nil
}

// Choice is a flag with a fixed list of values.
type Choice struct {
	value  *string
	Values []string
}

func AddChoice(f *pflag.FlagSet, value *string, name, preset, usage string, values ...string) {
	*value = preset
	f.Var(&Choice{value, values}, name, usage)
}

// Set implements pflag.Value.
func (c *Choice) Set(text string) error {
	text = strings.ToLower(strings.TrimSpace(text))
	if !slices.Contains(c.Values, text) {
		last := len(c.Values) - 1
		return fmt.Errorf("use %s or %s", strings.Join(c.Values[:last], ", "), c.Values[last])
	}
	*c.value = text
	return nil
}

func (c *Choice) String() string {
	if c.value == nil {
		return ""
	}
	return *c.value
}

// Type implements pflag.Value.
func (c *Choice) Type() string { return "string" }

const day = 24 * time.Hour

// ShownSeconds returns a number of seconds in the form that input.Seconds reads.
func ShownSeconds(seconds int64) string {
	d := time.Duration(seconds) * time.Second
	if d >= 2*day && d%day == 0 {
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// SecondsFlag is a time in whole seconds, written as 90, 1m30s or 7d.
type SecondsFlag struct {
	Value time.Duration
	Given bool
}

var _ pflag.Value = (*SecondsFlag)(nil)

func (s *SecondsFlag) Type() string { return "seconds" }

func (s *SecondsFlag) String() string {
	if !s.Given && s.Value == 0 {
		return ""
	}
	return s.Value.String()
}

// Set implements pflag.Value.
func (s *SecondsFlag) Set(text string) error {
	seconds, err := input.Seconds(text)
	if err != nil {
		return err
	}
	s.Value, s.Given = time.Duration(seconds)*time.Second, true
	return nil
}

// Pointer returns the time, or nil without the flag.
func (s *SecondsFlag) Pointer() *time.Duration {
	if !s.Given {
		return nil
	}
	return &s.Value
}

// Seconds returns the number of seconds.
func (s *SecondsFlag) Seconds() int64 { return int64(s.Value / time.Second) }

// DataSize is a flag with a number of bytes, written as 65536, 512MiB or 20GB.
type DataSize uint64

// Type implements pflag.Value.
func (s *DataSize) Type() string { return "size" }

// Set implements pflag.Value.
func (s *DataSize) Set(text string) error {
	size, err := input.Size(text)
	if err != nil {
		return err
	}
	*s = DataSize(size)
	return nil
}

// String is what Set reads.
func (s DataSize) String() string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for len(units) > 1 && s > 0 && s%1024 == 0 {
		s, units = s/1024, units[1:]
	}
	return strconv.FormatUint(uint64(s), 10) + units[0]
}

// MaxBodyBytes is the limit of the nodes for a message.
const MaxBodyBytes = 1 << 20
