package main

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

func addURLFlag(f *pflag.FlagSet, urls *[]string, usage string) {
	f.StringSliceVar(urls, "url", []string{defaultURL}, usage)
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

// choice is a flag with a fixed list of values.
type choice struct {
	value  *string
	values []string
}

func addChoice(f *pflag.FlagSet, value *string, name, preset, usage string, values ...string) {
	*value = preset
	f.Var(&choice{value, values}, name, usage)
}

// Set implements pflag.Value.
func (c *choice) Set(text string) error {
	text = strings.ToLower(strings.TrimSpace(text))
	if !slices.Contains(c.values, text) {
		last := len(c.values) - 1
		return fmt.Errorf("use %s or %s", strings.Join(c.values[:last], ", "), c.values[last])
	}
	*c.value = text
	return nil
}

func (c *choice) String() string {
	if c.value == nil {
		return ""
	}
	return *c.value
}

// Type implements pflag.Value.
func (c *choice) Type() string { return "string" }

const day = 24 * time.Hour

// shownSeconds returns a number of seconds in the form that input.Seconds reads.
func shownSeconds(seconds int64) string {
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

// secondsFlag is a time in whole seconds, written as 90, 1m30s or 7d.
type secondsFlag struct {
	value time.Duration
	given bool
}

var _ pflag.Value = (*secondsFlag)(nil)

func (s *secondsFlag) Type() string { return "seconds" }

func (s *secondsFlag) String() string {
	if !s.given && s.value == 0 {
		return ""
	}
	return s.value.String()
}

// Set implements pflag.Value.
func (s *secondsFlag) Set(text string) error {
	seconds, err := input.Seconds(text)
	if err != nil {
		return err
	}
	s.value, s.given = time.Duration(seconds)*time.Second, true
	return nil
}

// pointer returns the time, or nil without the flag.
func (s *secondsFlag) pointer() *time.Duration {
	if !s.given {
		return nil
	}
	return &s.value
}

// seconds returns the number of seconds.
func (s *secondsFlag) seconds() int64 { return int64(s.value / time.Second) }
