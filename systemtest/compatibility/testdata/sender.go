// This program is the sender of worker_test.go: sender QUEUE END_FILE
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func main() {
	config, err := client.ConfigFromEnv()
	check(err)
	c, err := client.New(config)
	check(err)
	for number := 0; !exists(os.Args[2]); number++ {
		_, err := c.Send(context.Background(), os.Args[1], client.Message{Body: fmt.Sprintf("job-%d ok", number)})
		check(err)
		fmt.Printf("sent job-%d\n", number)
		time.Sleep(200 * time.Millisecond)
	}
	fmt.Println("end")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
