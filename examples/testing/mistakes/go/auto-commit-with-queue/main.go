// Polls orders into a queue, from which a worker appends them to a file.
//
// Mistake: auto-commit commits the polled records, including those that are still in the queue. If the
// application crashes, no worker gets them.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"tidemark.example/mistakes/orders"
)

func main() {
	path := filepath.Join(os.Getenv("TIDEMARK_SIM_DIR"), "packed.txt")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	orders.Check(err)

	options := []kgo.Opt{
		kgo.ConsumerGroup("packing"),
		kgo.ConsumeTopics("orders"),
		kgo.AutoCommitInterval(200 * time.Millisecond), // The default of 5 s is longer than the run.
	}
	if orders.Fixed {
		options = append(options, kgo.AutoCommitMarks())
	}
	client := orders.Connect(options...)

	queue := make(chan *kgo.Record, 20)
	var worker sync.WaitGroup
	worker.Go(func() {
		for record := range queue {
			time.Sleep(15 * time.Millisecond) // The work.
			_, err := fmt.Fprintf(file, "%s\n", record.Value)
			orders.Check(err)
			if orders.Fixed {
				client.MarkCommitRecords(record)
			}
		}
	})
	for client.CommittedOffsets()["orders"][0].Offset < orders.Count {
		for _, record := range orders.Poll(client) {
			queue <- record
		}
	}
	close(queue)
	worker.Wait()
	client.Close()
	orders.Check(file.Close())

	text, err := os.ReadFile(path)
	orders.Check(err)
	var packed []int
	for line := range strings.FieldsSeq(string(text)) {
		packed = append(packed, orders.Number(line))
	}
	orders.ExpectAll(packed)
}
