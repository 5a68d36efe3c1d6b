import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

/** Runs Kafka's own clients. A line has a verb, a file with the clients' settings, and topics. */
public final class RelayedClients {
    private RelayedClients() {}

    public static void main(String[] args) throws Exception {
        Questions.serve(line -> {
            String[] words = line.split(" ");
            Properties settings = Utils.loadProps(words[1]);
            return words[0].equals("admin") ? admin(settings, words[2]) : newClients(settings, words[2], words[3]);
        });
    }

    /** One admin client creates and deletes topics for 13 seconds. */
    private static String admin(Properties settings, String prefix) throws Exception {
        try (Admin admin = Admin.create(settings)) {
            long end = System.nanoTime() + Duration.ofSeconds(13).toNanos();
            for (int i = 0; System.nanoTime() < end; i++) {
                admin.createTopics(List.of(new NewTopic(prefix + i, 1, (short) 1))).all().get();
                Thread.sleep(1000);
                admin.deleteTopics(List.of(prefix + i)).all().get();
            }
        }
        return "";
    }

    /** Each client asks for metadata twice, so that it also uses other nodes than its first one. */
    private static String newClients(Properties settings, String first, String second) throws Exception {
        for (int i = 0; i < 10; i++) {
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>(first, "v")).get();
                producer.send(new ProducerRecord<>(second, "v")).get();
            }
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                if (consumer.partitionsFor(first).isEmpty() || !consumer.listTopics().containsKey(second)) {
                    throw new IllegalStateException("a topic is missing from the metadata");
                }
            }
        }
        return "";
    }
}
