package app

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

type orderLine struct {
	SKU      string   `json:"sku"`
	Name     string   `json:"name"`
	Quantity int      `json:"quantity"`
	Price    float64  `json:"unit_price"`
	Tags     []string `json:"tags"`
}

type largeOrder struct {
	Lines []orderLine `json:"lines"`
}

// BenchmarkLargePayload compares a typed payload of 200 KB with plain encoding/json.
func BenchmarkLargePayload(b *testing.B) {
	var order largeOrder
	for i := range 2000 {
		line := orderLine{fmt.Sprint("SKU-", i), "A product", i % 7, float64(i) / 7, []string{"a", "b"}}
		order.Lines = append(order.Lines, line)
	}
	body, err := json.Marshal(order)
	if err != nil {
		b.Fatal(err)
	}
	job := Define[largeOrder, None](New("shop"), "ship")
	job.Handle(func(context.Context, client.Delivery, largeOrder) (None, error) { return nil, nil })
	var delivery client.Delivery
	delivery.Body = string(body)
	run := func(name string, once func() error) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := once(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	run("Marshal", func() error { _, err := json.Marshal(order); return err })
	run("Message", func() error { _, err := job.Message(order); return err })
	run("Unmarshal", func() error { return json.Unmarshal(body, new(largeOrder)) })
	run("Run", func() error { return job.Run(b.Context(), delivery) })
}
