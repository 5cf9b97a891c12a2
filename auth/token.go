package auth

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// MaxTokenBytes limits tokens. Most have about 300 bytes.
const MaxTokenBytes = 4096

// Errors of the parse functions, which wrap them.
var (
	ErrTokenInvalid = errors.New("token is not valid")                  // malformed, forged or of another kind
	ErrTokenExpired = errors.New("token has expired")                   // valid until it expired
	ErrTokenKey     = errors.New("token is signed with an unknown key") // the caller's copy of the keys may be old
)

// Key is a key that signs tokens.
type Key struct {
	ID     string // header kid of the token
	Secret []byte
}

// Claims is the content of a token.
type Claims struct {
	Name    string
	User    uint64 // ID of the user
	Version uint64 // version of the user; a newer one revokes the token
	Family  uint64 // ID of the login
	Key     string // ID of the key that signed the token; set by the parse functions
	// Generation counts the refreshes of the login. A refresh token is valid for one of them.
	Generation uint64
	Expires    time.Time // set by the parse functions

	Subject *fsmpb.Subject // of a trusted issuer, in place of a user
}

// Values of the claim use.
const (
	useAccess  = "access"
	useRefresh = "refresh"
)

// wire is the JSON of a token. All fields are required, and pointers distinguish missing numbers
// from zero.
type wire struct {
	Use        string  `json:"use"`
	User       *uint64 `json:"uid"`
	Version    *uint64 `json:"ver"`
	Family     *uint64 `json:"fam"`
	Generation *uint64 `json:"gen"`
	Encoded    []byte  `json:"who,omitempty"` // an fsmpb.Subject
	jwt.RegisteredClaims
}

// Validate is called by the parser after it has checked the signature.
func (w *wire) Validate() error {
	if w.Use == "" || w.Subject == "" || w.User == nil || w.Version == nil || w.Family == nil ||
		w.Generation == nil || w.IssuedAt == nil {
		return errors.New("a claim is missing")
	}
	return nil
}

// SignAccess returns an access token that is valid for life from issuedMs (milliseconds since
// 1970). Equal arguments return equal tokens.
func SignAccess(key Key, c Claims, issuedMs int64, life time.Duration) (string, error) {
	return sign(key, c, useAccess, issuedMs, life)
}

// SignRefresh is SignAccess for refresh tokens.
func SignRefresh(key Key, c Claims, issuedMs int64, life time.Duration) (string, error) {
	return sign(key, c, useRefresh, issuedMs, life)
}

func sign(key Key, c Claims, use string, issuedMs int64, life time.Duration) (string, error) {
	issued := time.UnixMilli(issuedMs).UTC()
	w := wire{
		Use: use, User: &c.User, Version: &c.Version, Family: &c.Family, Generation: &c.Generation,
		RegisteredClaims: jwt.RegisteredClaims{
			Subject:   c.Name,
			IssuedAt:  jwt.NewNumericDate(issued),
			ExpiresAt: jwt.NewNumericDate(issued.Add(life)),
		},
	}
	w.Encoded, _ = c.Subject.MarshalVT() // never fails, and returns nil for nil
	if err := w.Validate(); err != nil {
		return "", fmt.Errorf("%s token: %w", use, err)
	}
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, &w)
	token.Header["kid"] = key.ID
	text, err := token.SignedString(key.Secret)
	if err != nil {
		return "", fmt.Errorf("%s token: %w", use, err)
	}
	return text, nil
}

// ParseAccess checks an access token and returns its claims. It returns ErrTokenInvalid,
// ErrTokenExpired, or ErrTokenKey if none of the keys signed it.
func ParseAccess(keys []Key, text string, now time.Time) (Claims, error) {
	return parse(keys, text, useAccess, now)
}

// ParseRefresh is ParseAccess for refresh tokens.
func ParseRefresh(keys []Key, text string, now time.Time) (Claims, error) {
	return parse(keys, text, useRefresh, now)
}

func parse(keys []Key, text, use string, now time.Time) (Claims, error) {
	if len(text) > MaxTokenBytes {
		return Claims{}, fmt.Errorf("%w: longer than %d bytes", ErrTokenInvalid, MaxTokenBytes)
	}
	// Accept only the algorithm of sign, and never "none".
	parser := jwt.NewParser(jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Alg()}), jwt.WithStrictDecoding(),
		jwt.WithExpirationRequired(), jwt.WithTimeFunc(func() time.Time { return now }))
	text = strings.TrimRight(text, "\r\n") // a token from a file can have a line end
	var w wire
	token, err := parser.ParseWithClaims(text, &w, func(t *jwt.Token) (any, error) { return secretOf(keys, t) })
	switch {
	case errors.Is(err, ErrTokenKey):
		return Claims{}, fmt.Errorf("%s token: %w", use, ErrTokenKey)
	case errors.Is(err, jwt.ErrTokenExpired) && w.Use == use:
		return Claims{}, fmt.Errorf("%s token: %w", use, ErrTokenExpired)
	case err != nil:
		return Claims{}, fmt.Errorf("%w: %w", ErrTokenInvalid, err)
	case w.Use != use:
		return Claims{}, fmt.Errorf("%w: it is no %s token", ErrTokenInvalid, use)
	}
	c := Claims{Name: w.Subject, User: *w.User, Version: *w.Version, Family: *w.Family,
		Generation: *w.Generation, Key: token.Header["kid"].(string), Expires: w.ExpiresAt.Time}
	if w.Encoded != nil {
		c.Subject = &fsmpb.Subject{}
		if err := c.Subject.UnmarshalVT(w.Encoded); err != nil {
			return Claims{}, fmt.Errorf("%w: %w", ErrTokenInvalid, err)
		}
	}
	return c, nil
}

// secretOf returns the key that the token names.
func secretOf(keys []Key, t *jwt.Token) ([]byte, error) {
	kid, ok := t.Header["kid"].(string)
	if !ok || kid == "" {
		return nil, errors.New("the kid header is missing")
	}
	for _, k := range keys {
		if k.ID == kid {
			return k.Secret, nil
		}
	}
	return nil, ErrTokenKey
}
