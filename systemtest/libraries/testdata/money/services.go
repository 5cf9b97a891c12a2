// The bank, the carrier and the mail of the checkout, and its worker.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/fastqueue/fastqueue/client"
)

type service struct{}

var bank, carrier service

func (service) Charge(_ context.Context, order, key string) error { return post("charge", order, key) }
func (service) Refund(_ context.Context, key string) error        { return post("refund", "-", key) }
func (service) Ship(_ context.Context, order, key string) error   { return post("ship", order, key) }

func mail(_ context.Context, order string) error { return post("mail", order, "-") }

func post(action, order, key string) error {
	response, err := http.Post(os.Getenv("SERVICES")+"/"+action+"/"+key+"/"+order, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusConflict:
		return client.GiveUp(errors.New("refused"))
	}
	return errors.New("no response")
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := Shop.Work(ctx); err != nil {
		log.Fatal(err)
	}
}
