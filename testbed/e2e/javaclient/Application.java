import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** One producer, and a consumer group for each topic. They keep running, and so remember leader epochs, whatever happens to the cluster. */
final class Application {
    private final String bootstrap;
    private final KafkaProducer<String, String> producer;
    private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
    private final Set<String> read = ConcurrentHashMap.newKeySet();
    private final Set<String> followed = ConcurrentHashMap.newKeySet();
    private final Set<String> askLeaders = ConcurrentHashMap.newKeySet();
    private volatile RuntimeException failure;

    Application(String bootstrap) throws Exception {
        this.bootstrap = bootstrap;
        producer = new KafkaProducer<>(Client.config(bootstrap, Map.of()), new StringSerializer(), new StringSerializer());
    }

    /** Writes a record to a partition, and returns its key when it is acknowledged. The first one of a topic starts its consumer. */
    String write(String topic, int partition) throws Exception {
        String key = topic + "-" + partition + "/" + acknowledged.size();
        producer.send(new ProducerRecord<>(topic, partition, key, "")).get();
        acknowledged.add(key);
        if (followed.add(topic)) {
            Map<String, Object> settings = Map.of("group.id", topic, "auto.offset.reset", "earliest", "metadata.max.age.ms", "2000");
            KafkaConsumer<String, String> c = new KafkaConsumer<>(Client.config(bootstrap, settings), new StringDeserializer(),
                new StringDeserializer());
            Thread thread = new Thread(() -> consume(c, topic));
            thread.setDaemon(true);
            thread.start();
        }
        return key;
    }

    private void consume(KafkaConsumer<String, String> c, String topic) {
        try {
            c.subscribe(List.of(topic));
            while (true) {
                c.poll(Duration.ofMillis(500)).forEach(r -> read.add(r.key()));
                if (askLeaders.contains(topic)) {
                    c.endOffsets(c.assignment()); // a leader answers only a client that knows its epoch
                    askLeaders.remove(topic);
                }
            }
        } catch (RuntimeException e) {
            failure = e;
        }
    }

    /** Returns when each consumer knows the present leader epochs of its partitions. */
    void learnEpochs() throws InterruptedException {
        askLeaders.addAll(followed);
        while (!askLeaders.isEmpty() && failure == null) {
            Thread.sleep(50);
        }
    }

    /** Returns the keys of the acknowledged records that no consumer has read, or throws the error of a consumer. */
    Set<String> unread() {
        if (failure != null) {
            throw failure;
        }
        Set<String> keys = new TreeSet<>(acknowledged);
        keys.removeAll(read);
        return keys;
    }
}
