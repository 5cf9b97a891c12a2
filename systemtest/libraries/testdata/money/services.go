// The bank, the carrier and the mail of the checkout, and the model of the batch handler.
package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"

	"github.com/fastqueue/fastqueue/client"
)

type service struct{}

var bank, carrier service

func (service) Charge(_ context.Context, order, key string) error { return post("charge", order, key) }
func (service) Refund(_ context.Context, key string) error        { return post("refund", "-", key) }
func (service) Ship(_ context.Context, order, key string) error   { return post("ship", order, key) }

func mail(_ context.Context, order string) error { return post("mail", order, "-") }

func model(_ context.Context, texts []string) ([][]float32, error) {
	return make([][]float32, len(texts)), post("embed", strings.Join(texts, ","), "-")
}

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
