// franz-go's sr package, through the loss of the registry's leader.
// Usage: serializers BOOTSTRAP SCHEMAS. tests/src/registry.rs describes the steps.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const (
	recordsPerVersion = 10
	deadline          = time.Minute
)

var (
	brokers        []string
	registry       *sr.Client
	producer       *kgo.Client
	passed, failed int
)

func succeed(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	succeed(err)
	return value
}

func equal(got, wanted any, what string) {
	if !reflect.DeepEqual(got, wanted) {
		panic(fmt.Sprintf("%s: got %v, wanted %v", what, got, wanted))
	}
}

// people returns the values that are produced with a version.
func people(version string) (values []person) {
	for n := range recordsPerVersion {
		value := person{Name: fmt.Sprint(version, " ", n), Address: address{City: "Zürich"}}
		if version == "second" {
			value.Age = 36
		}
		values = append(values, value)
	}
	return values
}

// A format has the topic and the checks of one schema format.
type format struct {
	kind     sr.SchemaType
	declared map[string]json.RawMessage
}

func (f format) topic() string   { return "people-" + strings.ToLower(f.kind.String()) }
func (f format) subject() string { return f.topic() + "-value" }

// text returns an entry of the schemas file, which is a string or a schema in JSON.
func (f format) text(name string) (text string) {
	if json.Unmarshal(f.declared[name], &text) != nil {
		return string(f.declared[name])
	}
	return text
}

func (f format) schema(version string) sr.Schema {
	reference := sr.SchemaReference{Name: f.text("reference"), Subject: f.text("reference"), Version: 1}
	return sr.Schema{Schema: f.text(version), Type: f.kind, References: []sr.SchemaReference{reference}}
}

// serde is built only from what the registry returns for the id.
func serde(ctx context.Context, id int) *sr.Serde {
	schema := must(registry.SchemaByID(ctx, id))
	references := map[string]string{}
	for _, reference := range schema.References {
		references[reference.Name] = must(registry.SchemaTextByVersion(ctx, reference.Subject, reference.Version))
	}
	serde := sr.NewSerde()
	serde.Register(id, person{}, codecs[schema.Type](schema.Schema, references)...)
	return serde
}

func (f format) produce(ctx context.Context, version string) {
	must(registry.CreateSchema(ctx, f.text("reference"), sr.Schema{Schema: f.text("address"), Type: f.kind}))
	encoder := serde(ctx, must(registry.CreateSchema(ctx, f.subject(), f.schema(version))).ID)
	var records []*kgo.Record
	for _, value := range people(version) {
		records = append(records, &kgo.Record{Topic: f.topic(), Value: must(encoder.Encode(value))})
	}
	succeed(producer.ProduceSync(ctx, records...).FirstErr())
}

func (f format) rejectsAnIncompatibleVersion(ctx context.Context) {
	equal(must(registry.CheckCompatibility(ctx, f.subject(), -1, f.schema("incompatible"))).Is, false, "compatible")
	_, err := registry.CreateSchema(ctx, f.subject(), f.schema("incompatible"))
	rejection, ok := errors.AsType[*sr.ResponseError](err)
	equal(ok && rejection.StatusCode == 409 && strings.Contains(rejection.Message, "name"), true, fmt.Sprint(err))
	equal(must(registry.SubjectVersions(ctx, f.subject())), []int{1, 2}, "versions")
}

func (f format) consumesBothVersions(ctx context.Context) {
	consumer := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(f.topic())))
	defer consumer.Close()
	expected := append(people("first"), people("second")...)
	var values []person
	var ids []int
	for len(values) < len(expected) {
		fetches := consumer.PollFetches(ctx)
		succeed(fetches.Err())
		for _, record := range fetches.Records() {
			id, _, err := new(sr.ConfluentHeader).DecodeID(record.Value)
			succeed(err)
			var value person
			succeed(serde(ctx, id).Decode(record.Value, &value))
			values, ids = append(values, value), append(ids, id)
		}
	}
	equal(values, expected, "values")
	for index, version := range []string{"first", "second"} {
		equal(must(registry.LookupSchema(ctx, f.subject(), f.schema(version))).ID, ids[index*recordsPerVersion], "id")
	}
}

func (f format) check(name string, run func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	defer func() {
		if failure := recover(); failure != nil {
			fmt.Printf("FAIL %v: %s: %v\n", f.kind, name, failure)
			failed++
		}
	}()
	run(ctx)
	fmt.Printf("ok   %v: %s\n", f.kind, name)
	passed++
}

func main() {
	brokers = strings.Split(os.Args[1], ",")
	var schemas map[string]map[string]json.RawMessage
	succeed(json.Unmarshal(must(os.ReadFile(os.Args[2])), &schemas))
	registry = must(sr.NewClient(sr.URLs(brokers...)))
	producer = must(kgo.NewClient(kgo.SeedBrokers(brokers...)))
	configs := map[string]*string{"tidemark.value.schema.validation": kadm.StringPtr("payload")}
	var formats []format
	for _, kind := range []sr.SchemaType{sr.TypeAvro, sr.TypeJSON, sr.TypeProtobuf} {
		f := format{kind, schemas[kind.String()]}
		formats = append(formats, f)
		must(kadm.NewClient(producer).CreateTopic(context.Background(), 1, 3, configs, f.topic()))
		f.check("first version", func(ctx context.Context) { f.produce(ctx, "first") })
	}
	fmt.Println("kill")
	must(bufio.NewReader(os.Stdin).ReadString('\n'))
	for _, f := range formats {
		f.check("second version", func(ctx context.Context) { f.produce(ctx, "second") })
		f.check("incompatible version", f.rejectsAnIncompatibleVersion)
		f.check("consuming", f.consumesBothVersions)
	}
	fmt.Printf("%d passed, %d failed\n", passed, failed)
	if failed > 0 {
		os.Exit(1)
	}
}
