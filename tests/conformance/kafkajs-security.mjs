// kafkajs against the cluster of tests/security/server.properties. The script runs in the directory of the
// keystores, and an environment variable has the addresses of each listener.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import kafkajs from 'kafkajs'

const file = name => readFileSync(name, 'utf8')
const client = (listener, config) => new kafkajs.Kafka({
  brokers: process.env[listener].split(','), logLevel: kafkajs.logLevel.NOTHING, connectionTimeout: 10000, ...config
})
const ca = [file('ca.crt')]
const withSasl = (sasl, more) => client('SASL_SSL', { ssl: { ca }, sasl, ...more })
const password = mechanism => ({ mechanism, username: 'alice', password: 'alice-secret' })

const clients = {
  plain: withSasl(password('plain')),
  'scram-sha-256': withSasl(password('scram-sha-256')),
  'scram-sha-512': withSasl(password('scram-sha-512')),
  oauthbearer: withSasl({ mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: file('alice.jwt') }) }),
  certificate: client('SSL', { ssl: { ca, cert: file('alice.crt'), key: file('alice.key') } })
}

setTimeout(() => assert.fail('timed out'), 180000).unref()
for (const [name, kafka] of Object.entries(clients)) {
  const [topic, messages] = [`alice-kafkajs-${name}`, [{ value: name.repeat(20000) }]]
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages })
  await assert.rejects(producer.send({ topic: 'bob', messages }), /Topic authorization failed/)
  await producer.disconnect()

  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 })
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  const value = await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => resolve(`${message.value}`) }).catch(reject)
  })
  await consumer.disconnect()
  assert.equal(value, messages[0].value)
  console.log(`ok ${name}`)
}
const wrong = withSasl({ ...password('plain'), password: 'wrong-secret' }, { retry: { retries: 0 } })
await assert.rejects(wrong.admin().connect(), /Invalid username or password/)
console.log('ok wrong password')
process.exit(0)
