// The serializers of Confluent's JavaScript client, with kafkajs, through the loss of the registry's leader.
// Usage: serializers.mjs BOOTSTRAP SCHEMAS. tests/src/registry.rs describes the steps.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createFileRegistry, createMutableRegistry, fromJson, toJson } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, file_google_protobuf_timestamp as timestampFile } from '@bufbuild/protobuf/wkt'
import confluent from '@confluentinc/schemaregistry'
import kafkajs from 'kafkajs'

const RECORDS_PER_VERSION = 10
const DEADLINE_MS = 60_000
const { VALUE } = confluent.SerdeType

const brokers = process.argv[2].split(',')
const schemas = JSON.parse(readFileSync(process.argv[3], 'utf8'))
const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 50, maxRetryTime: 1000 } })
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })

// A client that has cached nothing. With retries, it would wait seconds for the killed node each time.
const registry = () => new confluent.SchemaRegistryClient({ baseURLs: brokers.map(node => `http://${node}`), maxRetries: 0 })

const topicOf = format => `people-${format.toLowerCase()}`
const subjectOf = format => `${topicOf(format)}-value`

// The values that are produced with a version.
const people = version => Array.from({ length: RECORDS_PER_VERSION }, (_, n) => (
  { name: `${version} ${n}`, address: { city: 'Zürich' }, ...(version === 'second' && { age: 36 }) }
))

function schemaOf (format, version) {
  const { reference, [version]: declared } = schemas[format]
  const references = version === 'address' ? [] : [{ name: reference, subject: reference, version: 1 }]
  return { schemaType: format, schema: typeof declared === 'string' ? declared : JSON.stringify(declared), references }
}

// The type that protoc-gen-es would generate from the version's text in the schemas file.
function personType (version) {
  const field = (number, name, kind, label = 'LABEL_OPTIONAL') => {
    const type = kind.includes('.') ? { type: 'TYPE_MESSAGE', typeName: kind } : { type: `TYPE_${kind.toUpperCase()}` }
    return { name, jsonName: name, number, label, ...type }
  }
  const file = parts => fromJson(FileDescriptorProtoSchema, { syntax: 'proto3', package: 'shop', ...parts })
  const address = file({ name: 'address.proto', messageType: [{ name: 'Address', field: [field(1, 'city', 'string')] }] })
  const entry = { name: 'ScoresEntry', field: [field(1, 'key', 'string'), field(2, 'value', 'int32')], options: { mapEntry: true } }
  const fields = [
    field(1, 'name', version === 'incompatible' ? 'int32' : 'string'),
    field(2, 'address', '.shop.Address'),
    field(3, 'born', '.google.protobuf.Timestamp'),
    field(4, 'scores', '.shop.Person.ScoresEntry', 'LABEL_REPEATED'),
    ...(version === 'second' ? [field(5, 'age', 'int32')] : [])
  ]
  const person = file({
    name: 'person.proto',
    dependency: ['address.proto', 'google/protobuf/timestamp.proto'],
    messageType: [{ name: 'Unused' }, { name: 'Person', field: fields, nestedType: [entry] }]
  })
  return createFileRegistry(person, name => name === 'address.proto' ? address : timestampFile).getMessage('shop.Person')
}

// The Protobuf serializer registers its schema and the reference. The other two cannot register a reference.
async function serializer (format, version) {
  if (format === 'PROTOBUF') {
    const type = personType(version)
    const settings = { autoRegisterSchemas: true, registry: createMutableRegistry(type) }
    const protobuf = new confluent.ProtobufSerializer(registry(), VALUE, settings)
    return person => protobuf.serialize(topicOf(format), fromJson(type, person))
  }
  await registry().register(schemas[format].reference, schemaOf(format, 'address'))
  await registry().register(subjectOf(format), schemaOf(format, version))
  const Serializer = format === 'AVRO' ? confluent.AvroSerializer : confluent.JsonSerializer
  const latest = new Serializer(registry(), VALUE, { useLatestVersion: true, validate: true })
  return person => latest.serialize(topicOf(format), person)
}

function deserializer (format) {
  const Deserializer = { AVRO: confluent.AvroDeserializer, JSON: confluent.JsonDeserializer, PROTOBUF: confluent.ProtobufDeserializer }[format]
  const reader = new Deserializer(registry(), VALUE, { validate: true })
  return async data => {
    const value = await reader.deserialize(topicOf(format), data)
    if (format !== 'PROTOBUF') return JSON.parse(JSON.stringify(value))
    return toJson(personType('age' in value ? 'second' : 'first'), value)
  }
}

async function produce (format, version) {
  const serialize = await serializer(format, version)
  const messages = []
  for (const person of people(version)) messages.push({ value: await serialize(person) })
  await producer.send({ topic: topicOf(format), messages })
}

async function rejectsAnIncompatibleVersion (format) {
  const attempt = async () => (await serializer(format, 'incompatible'))({ name: 1, address: { city: 'Bern' } })
  await assert.rejects(attempt, { status: 409, message: /name/ })
  assert.deepEqual(await registry().getAllVersions(subjectOf(format)), [1, 2])
}

async function consumesBothVersions (format) {
  const expected = [...people('first'), ...people('second')]
  const consumer = kafka.consumer({ groupId: topicOf(format), maxWaitTimeInMs: 100 })
  await consumer.connect()
  await consumer.subscribe({ topics: [topicOf(format)], fromBeginning: true })
  const values = []
  await new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`only ${values.length} records arrived`)), DEADLINE_MS)
    const eachMessage = async ({ message }) => { if (values.push(message.value) === expected.length) resolve() }
    consumer.run({ eachMessage }).catch(reject)
  }).finally(() => consumer.disconnect())
  const deserialize = deserializer(format)
  for (const [index, value] of values.entries()) assert.deepEqual(await deserialize(value), expected[index])
  // The Protobuf serializer registered descriptors, and these are the texts.
  for (const [index, version] of ['first', 'second'].entries()) {
    const id = await registry().getId(subjectOf(format), schemaOf(format, version))
    assert.equal(values[index * RECORDS_PER_VERSION].readInt32BE(1), id)
  }
}

let [passed, failed] = [0, 0]

async function check (name, run) {
  try {
    await run()
    console.log(`ok   ${name}`)
    passed += 1
  } catch (error) {
    console.log(`FAIL ${name}: ${error.stack ?? error}`)
    failed += 1
  }
}

const formats = Object.keys(schemas)
const admin = kafka.admin()
await admin.connect()
const configEntries = [{ name: 'tidemark.value.schema.validation', value: 'payload' }]
await admin.createTopics({ topics: formats.map(format => ({ topic: topicOf(format), numPartitions: 1, replicationFactor: 3, configEntries })) })
await admin.disconnect()
await producer.connect()
for (const format of formats) await check(`${format}: first version`, () => produce(format, 'first'))
console.log('kill')
await once(process.stdin, 'data')
for (const format of formats) {
  await check(`${format}: second version`, () => produce(format, 'second'))
  await check(`${format}: incompatible version`, () => rejectsAnIncompatibleVersion(format))
  await check(`${format}: consuming`, () => consumesBothVersions(format))
}
console.log(`${passed} passed, ${failed} failed`)
process.exit(failed > 0 ? 1 : 0)
