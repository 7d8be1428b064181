package main

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type address struct {
	City string `json:"city" avro:"city"`
}

type person struct {
	Name    string  `json:"name" avro:"name"`
	Address address `json:"address" avro:"address"`
	Age     int     `json:"age,omitempty" avro:"age"`
}

// The sr package leaves payloads to other libraries. A codec builds their functions from the texts that the
// registry returned: a schema, and its references by name.
type codec func(text string, references map[string]string) []sr.EncodingOpt

var codecs = map[sr.SchemaType]codec{sr.TypeAvro: avroCodec, sr.TypeJSON: jsonCodec, sr.TypeProtobuf: protobufCodec}

func avroCodec(text string, references map[string]string) []sr.EncodingOpt {
	cache := &avro.SchemaCache{}
	for _, reference := range references {
		must(avro.ParseWithCache(reference, "", cache))
	}
	schema := must(avro.ParseWithCache(text, "", cache))
	return []sr.EncodingOpt{
		sr.EncodeFn(func(value any) ([]byte, error) { return avro.Marshal(schema, value) }),
		sr.DecodeFn(func(data []byte, value any) error { return avro.Unmarshal(schema, data, value) }),
	}
}

func jsonCodec(text string, references map[string]string) []sr.EncodingOpt {
	parse := func(data []byte) any { return must(jsonschema.UnmarshalJSON(bytes.NewReader(data))) }
	compiler := jsonschema.NewCompiler()
	for name, reference := range references {
		succeed(compiler.AddResource(name, parse([]byte(reference))))
	}
	succeed(compiler.AddResource("person.json", parse([]byte(text))))
	schema := must(compiler.Compile("person.json"))
	return []sr.EncodingOpt{
		sr.EncodeFn(json.Marshal),
		sr.DecodeFn(func(data []byte, value any) error {
			succeed(schema.Validate(parse(data)))
			return json.Unmarshal(data, value)
		}),
	}
}

func protobufCodec(text string, references map[string]string) []sr.EncodingOpt {
	references["person.proto"] = text
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(references)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}
	descriptor := must(compiler.Compile(context.Background(), "person.proto"))[0].Messages().ByName("Person")
	return []sr.EncodingOpt{
		sr.Index(descriptor.Index()),
		sr.EncodeFn(func(value any) ([]byte, error) {
			message := dynamicpb.NewMessage(descriptor)
			succeed(protojson.Unmarshal(must(json.Marshal(value)), message))
			return proto.Marshal(message)
		}),
		sr.DecodeFn(func(data []byte, value any) error {
			message := dynamicpb.NewMessage(descriptor)
			succeed(proto.Unmarshal(data, message))
			return json.Unmarshal(must(protojson.Marshal(message)), value)
		}),
	}
}
