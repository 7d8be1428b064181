package tidemark_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"tidemark.example/tidemark"
)

func TestLostResponseWritesNoDuplicate(t *testing.T) {
	cluster := tidemark.Start(t)
	brokers := strings.Split(cluster.BootstrapServers, ",")
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	send := func(value string) int64 {
		record, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)}).First()
		if err != nil {
			t.Fatal(err)
		}
		return record.Offset
	}

	first := send("first")
	cluster.Inject(t, tidemark.Fault{"fault": "lose-response", "on": "produce-response", "topic": "orders"})
	send("retried")

	if last := send("last"); last != first+2 {
		t.Errorf("the last record has offset %d, want %d", last, first+2)
	}
	if faults := cluster.Faults(t); faults[len(faults)-1]["state"] != "injected" {
		t.Errorf("the response was not lost: %v", faults)
	}
}
