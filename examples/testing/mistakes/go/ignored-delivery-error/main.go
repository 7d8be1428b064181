// Publishes each order with a deadline, as the handler of an HTTP request would.
//
// Mistake: the application ignores the result. If the client finds no leader before the deadline, it drops
// the record.
package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"tidemark.example/mistakes/orders"
)

func publish(client *kgo.Client, order int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	return client.ProduceSync(ctx, orders.Record(order)).FirstErr()
}

func main() {
	client := orders.Connect()
	for order := range orders.Count {
		if orders.Fixed {
			for publish(client, order) != nil {
				time.Sleep(100 * time.Millisecond)
			}
		} else {
			_ = publish(client, order)
		}
	}
	client.Close()

	orders.ExpectAll(orders.Read("orders", 0))
}
