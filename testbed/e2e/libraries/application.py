"""application.py CLASS BOOTSTRAP NAME produces, consumes and administers topics until it is killed. activity.go describes its output.

Each class has the same methods for one library. All time-outs are the library's defaults.
"""
import asyncio
import itertools
import os
import sys
import threading
import time
import traceback

CLASS, BOOTSTRAP, NAME = sys.argv[1:]
PARTITIONS = 3


class KafkaPython:
    def __init__(self):
        import kafka.admin
        self.kafka = kafka

    def open_producer(self):
        # Version 2 does not retry by default, so each move of a leader would fail a write under any controller.
        self.producer = self.kafka.KafkaProducer(bootstrap_servers=BOOTSTRAP.split(","), acks="all", retries=1000)

    def write(self, partition, value):
        self.producer.send(NAME, value, partition=partition).get()

    def values(self):
        for record in self.kafka.KafkaConsumer(NAME, bootstrap_servers=BOOTSTRAP.split(","), group_id=NAME, auto_offset_reset="earliest"):
            yield record.value

    def open_admin(self):
        self.admin = self.kafka.KafkaAdminClient(bootstrap_servers=BOOTSTRAP.split(","))

    def close_admin(self):
        self.admin.close()

    def create(self, topic):
        self.admin.create_topics({topic: {"num_partitions": 1, "replication_factor": 2}})

    def grow(self, topic):
        self.admin.create_partitions({topic: 2})

    def delete(self, topic):
        self.admin.delete_topics([topic])


class KafkaPython2(KafkaPython):
    def __init__(self):
        import six
        sys.modules["kafka.vendor.six.moves"] = six.moves  # Python 3.12 and later cannot import the library's own copy
        super().__init__()

    def create(self, topic):
        self.admin.create_topics([self.kafka.admin.NewTopic(topic, 1, 2)])

    def grow(self, topic):
        self.admin.create_partitions({topic: self.kafka.admin.NewPartitions(2)})


class Aiokafka:
    def __init__(self):
        import aiokafka.admin
        self.kafka, self.loop = aiokafka, asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever).start()

    def wait(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    async def start(self, kind, *args, **settings):
        client = kind(*args, bootstrap_servers=BOOTSTRAP, **settings)
        await client.start()
        return client

    def check(self, results):
        for _, code, *_ in results:
            if code:
                raise self.kafka.errors.for_code(code)()

    def open_producer(self):
        self.producer = self.wait(self.start(self.kafka.AIOKafkaProducer, acks="all"))

    def write(self, partition, value):
        self.wait(self.producer.send_and_wait(NAME, value, partition=partition))

    def values(self):
        consumer = self.wait(self.start(self.kafka.AIOKafkaConsumer, NAME, group_id=NAME, auto_offset_reset="earliest"))
        while True:
            yield self.wait(consumer.getone()).value

    def open_admin(self):
        self.admin = self.wait(self.start(self.kafka.admin.AIOKafkaAdminClient))

    def close_admin(self):
        self.wait(self.admin.close())

    def create(self, topic):
        self.check(self.wait(self.admin.create_topics([self.kafka.admin.NewTopic(topic, 1, 2)])).topic_errors)

    def grow(self, topic):
        self.wait(self.admin.create_partitions({topic: self.kafka.admin.NewPartitions(2)}))

    def delete(self, topic):
        self.check(self.wait(self.admin.delete_topics([topic])).topic_error_codes)


class ConfluentKafka:
    def __init__(self):
        import confluent_kafka.admin
        self.kafka = confluent_kafka

    def open_producer(self):
        self.producer = self.kafka.Producer({"bootstrap.servers": BOOTSTRAP, "acks": "all"})

    def write(self, partition, value):
        errors = []
        self.producer.produce(NAME, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
        self.producer.flush()
        if errors != [None]:
            raise self.kafka.KafkaException(*errors)

    def values(self):
        consumer = self.kafka.Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": NAME, "auto.offset.reset": "earliest"})
        consumer.subscribe([NAME])
        while True:
            record = consumer.poll()
            if record.error():
                raise self.kafka.KafkaException(record.error())
            yield record.value()

    def open_admin(self):
        self.admin = self.kafka.admin.AdminClient({"bootstrap.servers": BOOTSTRAP})

    def close_admin(self):
        del self.admin

    def create(self, topic):
        self.admin.create_topics([self.kafka.admin.NewTopic(topic, 1, 2)])[topic].result()

    def grow(self, topic):
        self.admin.create_partitions([self.kafka.admin.NewPartitions(topic, 2)])[topic].result()

    def delete(self, topic):
        self.admin.delete_topics([topic])[topic].result()


def now():
    return time.monotonic_ns() // 1_000_000


def report(kind, number, begun, text=""):
    os.write(1, f"EVENT {kind} {number} {now() - begun} {text}\n".encode())


def produce(library):
    library.open_producer()
    for number in itertools.count():
        begun = now()
        library.write(number % PARTITIONS, f"{number} {begun}".encode())
        report("write", number, begun)
        time.sleep(0.2)


def consume(library):
    for value in library.values():
        report("read", *map(int, value.split()))


def administer(library):
    is_open = False
    for number in itertools.count():
        call, begun = (library.create, library.grow, library.delete)[number % 3], now()
        while True:
            try:
                if not is_open:
                    library.open_admin()
                    is_open = True
                call(f"{NAME}-scratch-{number // 3}")
                break
            except Exception as error:
                report("admin-error", number, begun, repr(error))
                if is_open:
                    library.close_admin()
                    is_open = False
                time.sleep(0.5)
        report("admin", number, begun)
        time.sleep(0.5)


def run(activity, library):
    try:
        activity(library)
    except Exception:
        traceback.print_exc()
    os._exit(1)


chosen = globals()[CLASS]()
for each in produce, consume:
    threading.Thread(target=run, args=(each, chosen)).start()
run(administer, chosen)
