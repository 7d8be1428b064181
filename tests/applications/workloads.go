// Correct uses of franz-go, which check their results. README.md describes the workloads.
package main

import (
	"context"
	"errors"
	"log"
	"net"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"tidemark.example/mistakes/orders"
)

const partitions = 3

var ctx = context.Background()

func main() {
	switch os.Args[1] {
	case "produce":
		produce()
	case "group":
		group(os.Args[2])
	case "transactions":
		transactions(os.Args[2])
	default:
		log.Fatalf("unknown workload %s", os.Args[1])
	}
}

func expectInOrder(topic string) {
	for partition := range int32(partitions) {
		found := orders.Read(topic, partition)
		orders.ExpectAll(found)
		if len(found) != orders.Count || !slices.IsSorted(found) {
			log.Fatalf("%s-%d has %v", topic, partition, found)
		}
	}
}

func produce() {
	client := orders.Connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for order := range orders.Count {
		for partition := range int32(partitions) {
			record := orders.Record(order)
			record.Partition = partition
			client.Produce(ctx, record, func(_ *kgo.Record, err error) { orders.Check(err) })
		}
		time.Sleep(10 * time.Millisecond)
	}
	orders.Check(client.Flush(ctx))
	client.Close()
	expectInOrder("orders")
}

func member(protocol string, options ...kgo.Opt) []kgo.Opt {
	// A rewound or newly assigned partition waits for the pending fetch, for 5 s by default.
	options = append(options, kgo.FetchMaxWait(500*time.Millisecond))
	options = append(options, kgo.ConsumerGroup("workload"), kgo.ConsumeTopics("orders"))
	if protocol == "classic" {
		return append(options, kgo.HeartbeatInterval(200*time.Millisecond))
	}
	return append(options, kgo.ServerSideBalancer())
}

func group(protocol string) {
	client := orders.Connect(member(protocol, kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())...)
	defer client.Close()
	var committed, unread [partitions]int64
	for slices.Min(unread[:]) < orders.Count {
		records := orders.Poll(client)
		for _, record := range records {
			partition, order := record.Partition, int64(orders.Number(string(record.Value)))
			if order != record.Offset || order < committed[partition] || order > unread[partition] {
				log.Fatalf("order %d at offset %d of partition %d, committed %v, unread %v",
					order, record.Offset, partition, committed, unread)
			}
			unread[partition] = max(unread[partition], order+1)
		}
		time.Sleep(50 * time.Millisecond)
		if err := client.CommitRecords(ctx, records...); err != nil {
			log.Printf("the commit failed: %v", err)
		} else {
			for _, record := range records {
				committed[record.Partition] = record.Offset + 1
			}
		}
		client.AllowRebalance()
	}
}

func newSession(protocol string) *kgo.GroupTransactSession {
	session, err := kgo.NewGroupTransactSession(member(protocol,
		orders.Cluster(),
		kgo.TransactionalID("workload"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)...)
	orders.Check(err)
	return session
}

// isDialError reports whether franz-go has given up on a broker that is down. It does so if two
// FindCoordinator requests in a row go to that broker.
func isDialError(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "dial"
}

// restart replaces a session whose transaction has an unknown outcome, and counts the committed invoices.
func restart(session *kgo.GroupTransactSession, protocol string) (*kgo.GroupTransactSession, int) {
	// The member can leave its group only after the failover.
	time.Sleep(3 * time.Second)
	session.Close()
	session = newSession(protocol)
	_, _, err := session.Client().ProducerID(ctx)
	orders.Check(err)
	copied := 0
	for partition := range int32(partitions) {
		copied += len(orders.Read("invoices", partition))
	}
	return session, copied
}

func transactions(protocol string) {
	session := newSession(protocol)
	for number, copied := 0, 0; copied < partitions*orders.Count; number++ {
		fetches := session.PollRecords(ctx, 10)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		orders.Check(session.Begin())
		var invoices []*kgo.Record
		for _, record := range fetches.Records() {
			invoices = append(invoices, &kgo.Record{Topic: "invoices", Partition: record.Partition, Value: record.Value})
		}
		produceErr := session.ProduceSync(ctx, invoices...).FirstErr()
		if produceErr != nil {
			log.Printf("aborting the transaction: %v", produceErr)
		}
		time.Sleep(50 * time.Millisecond)
		committed, err := session.End(ctx, produceErr == nil && number%10 != 2)
		if isDialError(err) {
			log.Printf("restarting the session: %v", err)
			session, copied = restart(session, protocol)
			continue
		}
		orders.Check(err)
		if committed {
			copied += len(invoices)
		}
	}
	session.Close()
	expectInOrder("invoices")
}
