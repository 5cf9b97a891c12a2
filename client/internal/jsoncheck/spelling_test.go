package jsoncheck

import "testing"

type price struct {
	AmountCents int `json:"amount_cents"`
}

type Chain struct {
	*Chain
	price
}

func TestSpellingLooksIntoEmbeddedStructs(t *testing.T) {
	type byGo struct{ price }
	type byTag struct {
		Price price          `json:",embed"`
		Rest  map[string]any `json:",embed"`
	}
	type named struct {
		price `json:"price"`
	}
	type hidden struct {
		price
		Optional *int `json:"amount_cents"`
	}
	for _, c := range []struct {
		into    any
		body    string
		isWrong bool
	}{
		{new(byGo), `{"amountCents":1}`, true},
		{new(Chain), `{"amountCents":1}`, true},
		{new(byTag), `{"amountCents":1}`, true},
		{new(byTag), `{"amount_cents":1,"_rest":2}`, false},
		{new(named), `{"amountCents":1}`, false},
		{new(hidden), `{"amountCents":1}`, false},
	} {
		if err := Spelling(c.body, c.into); (err != nil) != c.isWrong {
			t.Errorf("%s for %T gives the error %v", c.body, c.into, err)
		}
	}
}
