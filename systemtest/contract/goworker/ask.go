package main

import (
	"errors"
	"net/http"

	"github.com/fastqueue/fastqueue/client"
)

// askAPI is the action "ask".
func askAPI(url, scope, how string) error {
	response, err := http.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusTooManyRequests {
		return nil
	}
	pause, delay := client.PauseQueue, seconds(response.Header.Get("Retry-After"))
	if scope == "group" {
		pause = client.PauseGroup
	}
	switch how {
	case "snooze":
		return pause(delay, nil)
	case "nested":
		return errors.Join(errors.New("other"), pause(delay, errors.New("limited")))
	}
	return pause(delay, errors.New("limited"))
}
