package main

import (
	"context"
	"log"
	"os"

	"github.com/IBM/sarama"
)

// runSarama runs an asynchronous producer and a consumer group with Sarama's defaults.
func runSarama(brokers []string, topic, group string) {
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	config := sarama.NewConfig()
	// Without this, Sarama does not report acknowledgements.
	config.Producer.Return.Successes = true
	producer := must(sarama.NewAsyncProducer(brokers, config))
	consumer := must(sarama.NewConsumerGroup(brokers, group, sarama.NewConfig()))
	go func() {
		for {
			select {
			case message := <-producer.Successes():
				report("acked %s", message.Value)
			case failure := <-producer.Errors():
				report("failed %s %v", failure.Msg.Value, failure.Err)
			}
		}
	}()
	go func() {
		// Consume returns without an error at each rebalance.
		for {
			if err := consumer.Consume(context.Background(), []string{topic}, saramaHandler{}); err != nil {
				report("fatal consumer %v", err)
				return
			}
		}
	}()
	produceInput("github.com/IBM/sarama", func(value string) {
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)}
	})
}

type saramaHandler struct{}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			report("read %s", message.Value)
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}
