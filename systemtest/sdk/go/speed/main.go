// Command speed compares single sends and receives through the SQS API and the v1 API, in turn. It signs its requests in
// advance, so that it measures the nodes and not an SDK. The arguments are the addresses of the nodes.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const (
	rounds      = 15
	connections = 128
	requests    = 100 // of each connection in a round
)

func main() {
	repeat(os.Args[1], sqs("CreateQueue", `"QueueName":"speed"`), 1, "QueueUrl")
	for _, action := range [][2]string{
		{"SendMessage", `"MessageBody":"` + strings.Repeat("x", 256) + `"`},
		{"ReceiveMessage", `"VisibilityTimeout":3600`},
	} {
		var ratios, rates []float64
		for range rounds {
			plain := rate(v1(action[0], action[1]))
			rates, ratios = append(rates, plain), append(ratios, rate(sqs(action[0], action[1]))/plain)
		}
		slices.Sort(ratios)
		slices.Sort(rates)
		fmt.Printf("    %s: v1 %.0f/s, and SQS reaches %.0f %% of it (medians)\n", action[0], rates[rounds/2], 100*ratios[rounds/2])
	}
}

func v1(action, field string) []byte {
	r, err := http.NewRequest("POST", "http://localhost/v1/queue/speed", strings.NewReader(`{"Action":"`+action+`",`+field+`}`))
	check(err)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+os.Getenv("FASTQUEUE_API_KEY"))
	return encode(r)
}

func sqs(action, field string) []byte {
	body := `{"QueueUrl":"http://localhost/000000000000/speed",` + field + `}`
	r, err := http.NewRequest("POST", "http://localhost/", strings.NewReader(body))
	check(err)
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	key := aws.Credentials{AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY")}
	check(v4.NewSigner().SignHTTP(context.Background(), key, r, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), "sqs", "eu-central-1", time.Now()))
	return encode(r)
}

func encode(r *http.Request) []byte {
	var b bytes.Buffer
	check(r.Write(&b))
	return b.Bytes()
}

// rate returns how many requests the nodes handle in a second.
func rate(request []byte) float64 {
	nodes, began := os.Args[1:], time.Now()
	var all sync.WaitGroup
	for i := range connections {
		all.Go(func() { repeat(nodes[i%len(nodes)], request, requests, "MessageId") })
	}
	all.Wait()
	return connections * requests / time.Since(began).Seconds()
}

// repeat sends a request over one connection. Each response must contain a text.
func repeat(node string, request []byte, times int, want string) {
	conn, err := net.Dial("tcp", node)
	check(err)
	defer conn.Close()
	in := bufio.NewReader(conn)
	for range times {
		_, err := conn.Write(request)
		check(err)
		response, err := http.ReadResponse(in, nil)
		check(err)
		body, err := io.ReadAll(response.Body)
		check(err)
		if !bytes.Contains(body, []byte(want)) {
			log.Fatalf("%s: %s", response.Status, body)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
