import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

/**
 * A producer with the default settings of Kafka's client (acks=all, idempotent), which writes to every partition all the
 * time. It answers one line for each line that it reads:
 *
 * <pre>
 * start SERVERS TOPIC:PARTITIONS,... MILLISECONDS   begins to write a record to each partition at this interval
 * mark                                              sends a record to each partition now
 * wait SECONDS                                      when each partition has acknowledged a record that was sent after mark
 * stop                                              ends the writing, and reads everything back
 * </pre>
 */
public final class Writer {
    private static final class Target {
        final TopicPartition partition;
        final BitSet acknowledged = new BitSet();
        long next;    // number of the next record
        long written; // when a record sent after the mark was acknowledged, in ms since 1970; 0: not yet

        Target(String topic, int partition) {
            this.partition = new TopicPartition(topic, partition);
        }
    }

    private final List<Target> targets = new ArrayList<>();
    private final long id = new Random().nextLong();
    private final String servers;
    private final int interval;
    private final KafkaProducer<Long, Long> producer;
    private final Thread sender;
    // Guarded by this:
    private int mark;
    private boolean stopped;
    private long failed;
    private String failure = "";

    private Writer(String servers, String topics, int interval) {
        this.servers = servers;
        this.interval = interval;
        for (String topic : topics.split(",")) {
            String[] part = topic.split(":");
            for (int p = 0; p < Integer.parseInt(part[1]); p++) {
                targets.add(new Target(part[0], p));
            }
        }
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new LongSerializer(), new LongSerializer());
        sender = new Thread(this::send);
        sender.start();
    }

    public static void main(String[] args) throws Exception {
        Writer writer = null;
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.trim().split(" ");
            try {
                switch (words[0]) {
                    case "start":
                        writer = new Writer(words[1], words[2], Integer.parseInt(words[3]));
                        System.out.println("ok");
                        break;
                    case "mark":
                        writer.mark();
                        System.out.println("ok");
                        break;
                    case "wait":
                        System.out.println("ok " + writer.await(Integer.parseInt(words[1])));
                        break;
                    case "stop":
                        System.out.println("ok " + writer.stop());
                        break;
                    default:
                        System.out.println("FAIL unknown command " + words[0]);
                }
            } catch (Exception e) {
                System.out.println("FAIL " + e.toString().replaceAll("[\r\n]+", " "));
            }
        }
        System.exit(0);
    }

    private void send() {
        long next = System.nanoTime();
        while (true) {
            int marked;
            synchronized (this) {
                if (stopped) {
                    return;
                }
                marked = mark;
            }
            for (Target t : targets) {
                long number = t.next++;
                producer.send(new ProducerRecord<>(t.partition.topic(), t.partition.partition(), id, number),
                    (metadata, e) -> acknowledged(t, number, marked, e));
            }
            next = Math.max(next + interval * 1_000_000L, System.nanoTime());
            synchronized (this) {
                for (long left = 1; left > 0 && marked == mark && !stopped;) {
                    left = (next - System.nanoTime()) / 1_000_000;
                    if (left > 0) {
                        try {
                            wait(left);
                        } catch (InterruptedException e) {
                            return;
                        }
                    }
                }
            }
        }
    }

    private synchronized void acknowledged(Target t, long number, int marked, Exception e) {
        if (e != null) {
            failed++;
            failure = e.toString();
        } else {
            t.acknowledged.set((int) number);
            if (marked == mark && t.written == 0) {
                t.written = System.currentTimeMillis();
                notifyAll();
            }
        }
    }

    private synchronized void mark() {
        mark++;
        targets.forEach(t -> t.written = 0);
        notifyAll();
    }

    /** Returns when half of the partitions had acknowledged a record, and when the last one had. */
    private synchronized String await(int seconds) throws InterruptedException {
        long end = System.currentTimeMillis() + seconds * 1000L;
        while (targets.stream().anyMatch(t -> t.written == 0)) {
            long left = end - System.currentTimeMillis();
            if (left <= 0) {
                throw new IllegalStateException("no record is acknowledged in " + targets.stream().filter(t -> t.written == 0).limit(10)
                    .map(t -> t.partition.toString()).collect(Collectors.joining(", ")) + " " + failure);
            }
            wait(left);
        }
        long[] written = targets.stream().mapToLong(t -> t.written).sorted().toArray();
        return written[written.length / 2] + " " + written[written.length - 1];
    }

    /** Returns how many records were acknowledged, and how many of them are lost, there twice, or reported as failed. */
    private String stop() throws InterruptedException {
        synchronized (this) {
            stopped = true;
            notifyAll();
        }
        sender.join();
        producer.close();
        long acknowledged = 0;
        long lost = 0;
        long twice = 0;
        Map<TopicPartition, BitSet> found = new HashMap<>();
        targets.forEach(t -> found.put(t.partition, new BitSet()));
        try (KafkaConsumer<Long, Long> consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", servers, "enable.auto.commit", "false"),
            new LongDeserializer(), new LongDeserializer())) {
            Map<TopicPartition, Long> ends = consumer.endOffsets(found.keySet());
            consumer.assign(found.keySet());
            consumer.seekToBeginning(found.keySet());
            while (ends.entrySet().stream().anyMatch(e -> consumer.position(e.getKey()) < e.getValue())) {
                for (ConsumerRecord<Long, Long> r : consumer.poll(Duration.ofSeconds(1))) {
                    if (r.key() == id) {
                        BitSet numbers = found.get(new TopicPartition(r.topic(), r.partition()));
                        int number = (int) (long) r.value();
                        twice += numbers.get(number) ? 1 : 0;
                        numbers.set(number);
                    }
                }
            }
        }
        for (Target t : targets) {
            acknowledged += t.acknowledged.cardinality();
            t.acknowledged.andNot(found.get(t.partition));
            lost += t.acknowledged.cardinality();
        }
        return acknowledged + " " + lost + " " + twice + " " + failed + " " + failure;
    }
}
