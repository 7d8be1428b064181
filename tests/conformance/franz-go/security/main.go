// franz-go against the cluster of tests/security/server.properties. The program runs in the directory of the
// keystores, and an environment variable has the addresses of each listener.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func seeds(listener string) kgo.Opt {
	return kgo.SeedBrokers(strings.Split(os.Getenv(listener), ",")...)
}

// The client must be alice: it may use her topics and groups, and no others.
func produceAndConsume(ctx context.Context, name string, options ...kgo.Opt) {
	topic, value := "alice-franz-go-"+name, strings.Repeat(name, 20000)
	options = append(options, kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
	client := must(kgo.NewClient(append(options, kgo.MetadataMinAge(100*time.Millisecond))...))
	defer client.Close()
	must(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).First())
	fetches := client.PollRecords(ctx, 1)
	if records := must(fetches.Records(), fetches.Err()); string(records[0].Value) != value {
		log.Fatalf("%s: the consumer read another value", name)
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "bob"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		log.Fatalf("%s: producing to another user's topic gave %v", name, err)
	}
	fmt.Println("ok", name)
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile("ca.crt")))
	encrypted := kgo.DialTLSConfig(&tls.Config{RootCAs: roots})

	alice := scram.Auth{User: "alice", Pass: "alice-secret"}
	for _, mechanism := range []sasl.Mechanism{
		plain.Auth{User: alice.User, Pass: alice.Pass}.AsMechanism(),
		alice.AsSha256Mechanism(),
		alice.AsSha512Mechanism(),
		oauth.Auth{Token: string(must(os.ReadFile("alice.jwt")))}.AsMechanism(),
	} {
		produceAndConsume(ctx, mechanism.Name(), seeds("SASL_SSL"), encrypted, kgo.SASL(mechanism))
	}
	certificates := []tls.Certificate{must(tls.LoadX509KeyPair("alice.crt", "alice.key"))}
	produceAndConsume(ctx, "certificate", seeds("SSL"), kgo.DialTLSConfig(&tls.Config{RootCAs: roots, Certificates: certificates}))

	wrong := scram.Auth{User: alice.User, Pass: "wrong-secret"}.AsSha256Mechanism()
	if err := must(kgo.NewClient(seeds("SASL_SSL"), encrypted, kgo.SASL(wrong))).Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		log.Fatalf("a wrong password gave %v", err)
	}
	fmt.Println("ok wrong password")
}
