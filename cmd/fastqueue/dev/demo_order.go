package dev

import (
	"context"
	"encoding/json" // v1: it reads an order that a user has edited as a typed job does
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	demoApprovalFrom    = 14_000 // cents
	demoApprovalTimeout = 10 * time.Minute
	demoDelivery        = 2 * time.Minute
)

var (
	// demoOrders has jobs with steps, whose children run in demoParcels.
	demoOrders  = demoQueue{name: "orders.checkout", settings: demoKeep, perSecond: 0.3, workers: 4, takes: 800 * time.Millisecond}
	demoParcels = demoQueue{name: "parcels.pack", settings: demoKeep, result: `{"parcel":"PP%dDE"}`, workers: 4, takes: 4 * time.Second,
		failure: "out_of_stock: the shelf is empty", failing: 0.02}
	demoRefunds = demoQueue{name: "payments.refund", settings: demoKeep, result: `{"refund":"REF-%d"}`, workers: 2, takes: time.Second}
)

// demoOrder is the body of a job in demoOrders.
type demoOrder struct {
	Order   string `json:"order"`
	Amount  int    `json:"amount"`
	Shop    string `json:"shop"`
	Parcels int    `json:"parcels"`
}

// produceOrders sends orders, and approves or stops some of the large ones a little later. The others wait for the user.
func (s *demoShop) produceOrders(ctx context.Context, q demoQueue) error {
	var toApprove []string
	for i := 0; ; i++ {
		o := demoOrder{Order: s.newOrderID(), Amount: 490 + 100*rand.IntN(130), Shop: demoCustomers[rand.IntN(len(demoCustomers))], Parcels: 1 + rand.IntN(4)}
		size := "small"
		if i%3 == 0 {
			o.Amount, size = o.Amount+demoApprovalFrom, "large"
		}
		body, err := json.Marshal(o)
		if err != nil {
			return err
		}
		_, err = s.api.Send(ctx, q.name, client.Message{Body: string(body), Group: o.Shop, Key: o.Order, IfExists: client.IfExistsIgnore,
			Attributes: map[string]client.Attribute{"size": client.StringAttribute(size)}})
		if err != nil && !cli.HasCode(err, client.CodeQueueFull) {
			return err
		}
		if i%3 == 0 && i%9 != 0 {
			toApprove = append(toApprove, o.Order)
		}
		if len(toApprove) > 2 {
			if i%27 == 12 {
				_, err = s.api.Stop(ctx, q.name, client.ByKey(toApprove[0]), "the customer has cancelled the order")
			} else {
				_, err = s.api.Signal(ctx, q.name, client.ByKey(toApprove[0]), "approval", `{"by":"accounting"}`)
			}
			if err != nil && !cli.HasCode(err, client.CodeMessageNotFound) { // the user can be faster
				return err
			}
			toApprove = toApprove[1:]
		}
		if err := cli.PauseFor(ctx, time.Duration((0.5+rand.Float64())/q.perSecond*float64(time.Second))); err != nil {
			return err
		}
	}
}

// checkOut charges an order and ships it. After a stop, or without an approval, the order rolls back.
func (s *demoShop) checkOut(ctx context.Context, job client.Delivery) error {
	var o demoOrder
	if err := json.Unmarshal([]byte(job.Body), &o); err != nil {
		return fmt.Errorf("invalid_order: %w", err)
	}
	refund := client.OnRollback(demoRefunds.name, client.Message{Body: job.Body, Group: o.Shop})
	if _, err := client.Step(ctx, job, "charge", demoService("payment", "PAY", 0.1), refund); err != nil {
		return err
	}
	if err := s.ship(ctx, job, o); err != nil {
		return err
	}
	if err := job.Wait(ctx, "delivery", demoDelivery); err != nil {
		return err
	}
	job.SetResult(`"delivered"`)
	_, err := client.Step(ctx, job, "ask for a review", demoService("mail", "MAIL", 0))
	return err
}

func (s *demoShop) ship(ctx context.Context, job client.Delivery, o demoOrder) error {
	if o.Amount >= demoApprovalFrom {
		if _, err := client.WaitFor[any](ctx, job, "approval", demoApprovalTimeout); err != nil {
			return err
		}
	}
	parcels := make([]client.Message, min(max(o.Parcels, 1), client.MaxChildren)) // the user can edit an order
	for i := range parcels {
		parcels[i] = client.Message{Group: o.Shop, Body: fmt.Sprintf(`{"order":%q,"parcel":%d}`, o.Order, i+1)}
		if !job.Has("pack") && rand.Float64() < demoParcels.failing {
			s.doomed.Store(parcels[i].Body, demoAttempts)
		}
	}
	if _, err := client.CallMany[any](ctx, job, "pack", demoParcels.name, parcels); err != nil {
		return err
	}
	_, err := client.Step(ctx, job, "ship", demoService("shipment", "SHP", 0.05), client.Commit())
	return err
}

// demoService returns a step that takes a moment, fails in a share of its attempts, and otherwise returns a new ID.
func demoService(field, prefix string, failing float64) func(context.Context) (map[string]string, error) {
	return func(ctx context.Context) (map[string]string, error) {
		if err := cli.PauseFor(ctx, demoOrders.takes/2+rand.N(demoOrders.takes)); err != nil {
			return nil, err
		}
		if rand.Float64() < failing {
			return nil, errors.New(field + "_timeout: the service has not responded")
		}
		return map[string]string{field: fmt.Sprint(prefix, "-", 1_000_000+rand.IntN(9_000_000))}, nil
	}
}
