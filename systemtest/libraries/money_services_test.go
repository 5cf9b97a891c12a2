//go:build system

package libraries

import (
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"
)

// ledger is what the bank and the carrier know about one idempotency key.
type ledger struct {
	order                      string
	charged, refunded, shipped bool
	noCharge, noParcel         bool // the key is blocked
}

// services are a bank and a carrier. They act once for each key, lose some requests and responses,
// and let some charges arrive late. The name of an order says what else goes wrong.
type services struct {
	mu       sync.Mutex
	random   *rand.Rand
	ledgers  map[string]*ledger
	lost     int  // responses after an effect
	repaired bool // nothing is lost any more
	late     sync.WaitGroup
	begun    sync.Map // orders for which a request has come
}

// refusal is the status for which a program gives up.
const refusal = http.StatusConflict

// ServeHTTP handles /ACTION/KEY/ORDER.
func (s *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	parts := strings.Split(r.URL.Path, "/")
	s.begun.Store(parts[3], true)
	status, latency := s.handle(parts[1], parts[2], parts[3])
	time.Sleep(latency) // so that kills and stops meet steps that have had their effect
	w.WriteHeader(status)
}

func (s *services) handle(action, key, order string) (status int, latency time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	luck := s.random.IntN(100)
	latency = time.Duration(s.random.IntN(60)) * time.Millisecond
	switch {
	case s.repaired:
		return s.act(action, key, order), 0
	case luck < 3 && action == "charge":
		s.late.Go(func() {
			time.Sleep(time.Second)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.act(action, key, order)
		})
	case luck < 8 || strings.HasSuffix(order, action+"-down"):
	case luck < 16 || strings.HasSuffix(order, action+"-mute"):
		s.act(action, key, order)
		s.lost++
	default:
		return s.act(action, key, order), latency
	}
	return http.StatusGatewayTimeout, latency
}

func (s *services) ledgerOf(key string) *ledger {
	if s.ledgers[key] == nil {
		s.ledgers[key] = &ledger{}
	}
	return s.ledgers[key]
}

func (s *services) act(action, key, order string) int {
	switch l := s.ledgerOf(key); {
	case strings.HasSuffix(order, action+"-refused"), action == "charge" && l.noCharge, action == "ship" && l.noParcel:
		return refusal
	case action == "charge":
		l.order, l.charged = order, true
	case action == "ship":
		l.order, l.shipped = order, true
	case action == "refund":
		l.refunded, l.noCharge = l.charged, true
	}
	return http.StatusOK
}

// cancelParcel is an operator's call to the carrier. It returns false if the parcel has left.
func (s *services) cancelParcel(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.ledgerOf(key)
	l.noParcel = !l.shipped
	return l.noParcel
}

// repair ends all trouble, and returns the number of lost responses.
func (s *services) repair() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.repaired = true
	return s.lost
}

// account counts the effects for one order, under all keys.
type account struct{ charges, refunds, parcels int }

func (s *services) accounts() map[string]account {
	s.late.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	all, one := map[string]account{}, map[bool]int{true: 1}
	for _, l := range s.ledgers {
		a := all[l.order]
		all[l.order] = account{a.charges + one[l.charged], a.refunds + one[l.refunded], a.parcels + one[l.shipped]}
	}
	return all
}
