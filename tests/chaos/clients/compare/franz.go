package main

import (
	"context"
	"errors"
	"log"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// runFranzGo runs a producer and a group consumer with franz-go's defaults.
//
// franz-go rejects a topic that was created again with UNKNOWN_TOPIC_ID. Its documentation requires the
// application to purge the topic then, so the producer and the consumer do that.
func runFranzGo(brokers []string, topic, group string) {
	seeds := kgo.SeedBrokers(brokers...)
	producer := must(kgo.NewClient(seeds))
	go consumeFranzGo(must(kgo.NewClient(seeds, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))), topic)
	var recreated atomic.Bool
	produceInput("github.com/twmb/franz-go", func(value string) {
		if recreated.Swap(false) {
			producer.PurgeTopicsFromProducing(topic)
		}
		record := &kgo.Record{Topic: topic, Value: []byte(value)}
		producer.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err == nil {
				report("acked %s", value)
				return
			}
			report("failed %s %v", value, err)
			if errors.Is(err, kerr.UnknownTopicID) {
				recreated.Store(true)
			}
		})
	})
}

func consumeFranzGo(consumer *kgo.Client, topic string) {
	for {
		fetches := consumer.PollFetches(context.Background())
		fetches.EachRecord(func(record *kgo.Record) { report("read %s", record.Value) })
		for _, failure := range fetches.Errors() {
			log.Printf("consumer: %v", failure.Err)
			// The client continues by itself after these two, which only inform the application.
			_, truncated := errors.AsType[*kgo.ErrDataLoss](failure.Err)
			_, rejoins := errors.AsType[*kgo.ErrGroupSession](failure.Err)
			code, fromBroker := errors.AsType[*kerr.Error](failure.Err)
			switch {
			case errors.Is(failure.Err, kerr.UnknownTopicID):
				consumer.PurgeTopicsFromConsuming(topic)
				consumer.AddConsumeTopics(topic)
			case !truncated && !rejoins && fromBroker && !code.Retriable:
				report("fatal consumer %v", failure.Err)
				return
			}
		}
	}
}
