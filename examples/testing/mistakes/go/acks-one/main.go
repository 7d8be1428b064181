// Publishes orders, and waits for each acknowledgement.
//
// Mistake: with acks=1, the leader acknowledges a record before the followers have it. If the leader then
// loses power, the record is lost.
package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"tidemark.example/mistakes/orders"
)

func main() {
	var client *kgo.Client
	if orders.Fixed {
		client = orders.Connect() // The default is acks=all.
	} else {
		client = orders.Connect(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	for order := range orders.Count {
		orders.Check(client.ProduceSync(context.Background(), orders.Record(order)).FirstErr())
	}
	client.Close()

	orders.ExpectAll(orders.Read("orders", 0))
}
