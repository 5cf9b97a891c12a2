package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/app"
)

type TooManyRequests struct{ RetryAfter time.Duration }

func (*TooManyRequests) Error() string { return "too many requests" }

func llm(_ context.Context, prompt string) (string, error) {
	if prompt == "too much" {
		return "", &TooManyRequests{time.Hour}
	}
	return strings.ToUpper(prompt), nil
}

func model(_ context.Context, texts []string) (vectors [][]float32, err error) {
	for _, text := range texts {
		vectors = append(vectors, []float32{float32(len(text)), float32(len(texts))})
	}
	return vectors, nil
}

func main() {
	apps := map[string]*app.App{"chat": Chat, "search": Search}
	log.Fatal(apps[os.Args[1]].Work(context.Background()))
}
