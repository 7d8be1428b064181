// Package orders has the settings and checks that the Go applications share. An order is a number from 0 to 99.
package orders

import (
	"context"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Count is the number of orders.
const Count = 100

// Fixed selects the corrected application.
var Fixed = slices.Contains(os.Args, "--fixed")

// Check exits on an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Cluster is the option that names the brokers.
func Cluster() kgo.Opt {
	servers := os.Getenv("KAFKA_BOOTSTRAP_SERVERS")
	if servers == "" {
		log.Fatal("KAFKA_BOOTSTRAP_SERVERS is not set")
	}
	return kgo.SeedBrokers(strings.Split(servers, ",")...)
}

// Connect creates a client of the cluster.
func Connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, Cluster())...)
	Check(err)
	return client
}

// Record encodes an order.
func Record(order int) *kgo.Record {
	return &kgo.Record{Topic: "orders", Value: []byte(strconv.Itoa(order))}
}

// Number decodes an order.
func Number(text string) int {
	order, err := strconv.Atoi(text)
	Check(err)
	return order
}

// Poll returns up to ten records, and logs the errors.
func Poll(client *kgo.Client) []*kgo.Record {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	fetches := client.PollRecords(ctx, 10)
	fetches.EachError(func(_ string, _ int32, err error) {
		if err != ctx.Err() {
			log.Print(err)
		}
	})
	return fetches.Records()
}

// Read appends a record without a value, and returns the committed orders before it.
func Read(topic string, partition int32) []int {
	client := Connect(
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.MetadataMinAge(250*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}),
	)
	defer client.Close()
	end := &kgo.Record{Topic: topic, Partition: partition}
	Check(client.ProduceSync(context.Background(), end).FirstErr())
	var found []int
	for {
		for _, record := range Poll(client) {
			if record.Offset == end.Offset {
				return found
			}
			if record.Value != nil {
				found = append(found, Number(string(record.Value)))
			}
		}
	}
}

// ExpectAll exits if an order is missing. It allows duplicates.
func ExpectAll(found []int) {
	var missing []int
	for order := range Count {
		if !slices.Contains(found, order) {
			missing = append(missing, order)
		}
	}
	if missing != nil {
		log.Fatalf("wrong result: missing %v", missing)
	}
}
