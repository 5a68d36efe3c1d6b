// application.js BOOTSTRAP NAME does with KafkaJS what application.py does with the libraries for Python.
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka, Partitioners } = require('kafkajs')

const [bootstrap, name] = process.argv.slice(2)
const partitions = 3
// The defaults of 1 s to connect and 5 s for an admin call are too short for a busy machine. All other time-outs are the defaults.
const timeout = 30000
const kafka = new Kafka({ brokers: bootstrap.split(','), connectionTimeout: 5000 })

const now = () => Math.round(performance.now())
const report = (kind, number, begun, text = '') => console.log(`EVENT ${kind} ${number} ${now() - begun} ${text}`)

function fail(error) {
  console.error(error)
  process.exit(1)
}

async function produce() {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for (let number = 0; ; number++) {
    const begun = now()
    await producer.send({ topic: name, acks: -1, messages: [{ partition: number % partitions, value: `${number} ${begun}` }] })
    report('write', number, begun)
    await sleep(200)
  }
}

async function consume() {
  const consumer = kafka.consumer({ groupId: name })
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || fail(payload.error))
  await consumer.connect()
  await consumer.subscribe({ topic: name, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => report('read', ...message.value.toString().split(' ').map(Number)) })
}

const calls = [
  // With waitForLeaders, the call fails under any controller if it asks a broker that does not know the topic yet.
  (admin, topic) => admin.createTopics({ topics: [{ topic, numPartitions: 1, replicationFactor: 2 }], waitForLeaders: false, timeout }),
  (admin, topic) => admin.createPartitions({ topicPartitions: [{ topic, count: 2 }], timeout }),
  (admin, topic) => admin.deleteTopics({ topics: [topic], timeout }),
]

async function administer() {
  let admin
  for (let number = 0; ; number++) {
    const begun = now()
    for (;;) {
      try {
        if (!admin) {
          admin = kafka.admin()
          await admin.connect()
        }
        await calls[number % 3](admin, `${name}-scratch-${Math.floor(number / 3)}`)
        break
      } catch (error) {
        report('admin-error', number, begun, [error, ...(error.errors ?? [])].join('; '))
        await admin.disconnect()
        admin = undefined
        await sleep(500)
      }
    }
    report('admin', number, begun)
    await sleep(500)
  }
}

Promise.all([produce(), consume(), administer()]).catch(fail)
