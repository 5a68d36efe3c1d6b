import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's Java clients, which stay open between the questions. */
public final class IdleClients {
    private static final List<KafkaProducer<String, String>> PRODUCERS = new ArrayList<>();
    private static final List<KafkaConsumer<String, String>> CONSUMERS = new ArrayList<>();
    private static final Map<String, Admin> ADMINS = new HashMap<>();
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static String bootstrap, topic, baton;

    private IdleClients() {}

    public static void main(String[] args) throws Exception {
        Questions.serve(line -> answer(line.split(" ")));
    }

    private static String answer(String[] words) throws Exception {
        switch (words[0]) {
            case "start": // BOOTSTRAP TOPIC BATON
                bootstrap = words[1];
                topic = words[2];
                baton = "node-" + words[3];
                start();
                return "";
            case "use":
                for (KafkaProducer<String, String> p : PRODUCERS) {
                    write(p);
                }
                CONSUMERS.forEach(IdleClients::read);
                return "";
            case "closed": // how many connections each producer and consumer has lost
                List<Integer> closed = new ArrayList<>();
                PRODUCERS.forEach(p -> closed.add(closed(p.metrics())));
                for (KafkaConsumer<String, String> c : CONSUMERS) {
                    c.poll(Duration.ofMillis(100));
                    closed.add(closed(c.metrics()));
                }
                return closed.toString();
            case "describe": // CLIENT; it only asks for metadata
                return admin(words[1]).listTopics().names().get().toString();
            case "create": // CLIENT TOPIC
                admin(words[1]).createTopics(List.of(new NewTopic(words[2], 1, (short) 1))).all().get();
                return "";
            default:
                throw new IllegalArgumentException("unknown verb " + words[0]);
        }
    }

    /** Keeps two producers and two consumers that have connected to Baton. Each client chooses its node at random. */
    private static void start() throws Exception {
        for (int n = 0; PRODUCERS.size() < 2 || CONSUMERS.size() < 2; n++) {
            if (n == 200) {
                throw new IllegalStateException("too few clients connect to " + baton);
            }
            Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "client.id", "app" + n);
            if (PRODUCERS.size() < 2) {
                KafkaProducer<String, String> p = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                write(p);
                keepIfConnected(p, p.metrics(), PRODUCERS);
            } else {
                KafkaConsumer<String, String> c = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
                c.partitionsFor(topic, PATIENCE); // asks the bootstrap address
                c.partitionsFor(topic + "-missing", PATIENCE); // asks a node
                c.assign(List.of(new TopicPartition(topic, 0)));
                read(c);
                keepIfConnected(c, c.metrics(), CONSUMERS);
            }
        }
    }

    private static <T extends AutoCloseable> void keepIfConnected(T client, Map<MetricName, ? extends Metric> metrics, List<T> kept)
            throws Exception {
        if (metrics.keySet().stream().anyMatch(name -> baton.equals(name.tags().get("node-id")))) {
            kept.add(client);
        } else {
            client.close();
        }
    }

    private static void write(KafkaProducer<String, String> producer) throws Exception {
        producer.send(new ProducerRecord<>(topic, 0, null, "record")).get();
    }

    private static void read(KafkaConsumer<String, String> consumer) {
        consumer.seekToBeginning(consumer.assignment());
        if (consumer.poll(PATIENCE).isEmpty()) {
            throw new IllegalStateException("a consumer gets no records");
        }
    }

    private static int closed(Map<MetricName, ? extends Metric> metrics) {
        return metrics.entrySet().stream().filter(e -> e.getKey().name().equals("connection-close-total"))
            .mapToInt(e -> ((Number) e.getValue().metricValue()).intValue()).sum();
    }

    /** The client "default" has Kafka's client id. No admin client repeats a request, so that each failure shows. */
    private static Admin admin(String client) {
        return ADMINS.computeIfAbsent(client, id -> Admin.create(
            Map.<String, Object>of("bootstrap.servers", bootstrap, "client.id", id.equals("default") ? "" : id, "retries", "0")));
    }
}
