import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Clients with their default time-outs that work in the background. An admin client creates, grows and deletes a topic every second. A
 * producer commits and aborts transactions, and a consumer has to read exactly the committed records.
 */
final class Churn {
    private final ConcurrentLinkedQueue<String> errors = new ConcurrentLinkedQueue<>();
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicInteger topics = new AtomicInteger();
    private final AtomicInteger transactions = new AtomicInteger();
    private volatile boolean stopped;

    private interface Work {
        void run() throws Exception;
    }

    /** atOnce limits the topics in progress. With one, the admin client falls behind while the role moves. */
    Churn(String bootstrap, String topic, int atOnce) {
        threads.add(new Thread(() -> attempt("admin client", () -> changeTopics(bootstrap, atOnce))));
        threads.add(new Thread(() -> attempt("transactions", () -> transact(bootstrap, topic))));
        for (Thread t : threads) {
            t.setDaemon(true);
            t.start();
        }
    }

    /** Returns the numbers of topics and transactions so far, or throws the clients' errors. */
    String progress() {
        if (!errors.isEmpty()) {
            throw new IllegalStateException(errors.toString());
        }
        return topics + " " + transactions;
    }

    String stop() throws InterruptedException {
        stopped = true;
        for (Thread t : threads) {
            t.join();
        }
        return progress();
    }

    private void attempt(String what, Work work) {
        try {
            work.run();
        } catch (Exception e) {
            errors.add(what + ": " + e);
        }
    }

    /** An admin client sends the controller one request at a time, so each topic in progress needs its own. */
    private void changeTopics(String bootstrap, int atOnce) throws Exception {
        LinkedBlockingQueue<Admin> free = new LinkedBlockingQueue<>();
        for (int i = 0; i < atOnce; i++) {
            free.add(Admin.create(Client.config(bootstrap, Map.of())));
        }
        for (int n = 0; !stopped; n++) {
            Admin admin = free.take();
            String name = "churn-" + n;
            new Thread(() -> {
                attempt("creating " + name, () -> admin.createTopics(List.of(new NewTopic(name, 2, (short) 3))).all().get());
                attempt("growing " + name, () -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(3))).all().get());
                attempt("deleting " + name, () -> admin.deleteTopics(List.of(name)).all().get());
                topics.incrementAndGet();
                free.add(admin);
            }).start();
            Thread.sleep(1000);
        }
        for (int i = 0; i < atOnce; i++) {
            free.take().close();
        }
    }

    private void transact(String bootstrap, String topic) throws Exception {
        try (KafkaProducer<String, String> p = Transactions.producer(bootstrap, "churn");
            KafkaConsumer<String, String> c = Transactions.consumer(bootstrap, "churn")) {
            p.initTransactions();
            c.subscribe(List.of(topic));
            while (!stopped) {
                String value = transactions.toString();
                p.beginTransaction();
                p.send(new ProducerRecord<>(topic, value, "aborted")).get();
                p.abortTransaction();
                p.beginTransaction();
                p.send(new ProducerRecord<>(topic, value, value));
                p.commitTransaction();
                List<String> read = new ArrayList<>();
                for (ConsumerRecord<String, String> r : poll(c)) {
                    read.add(r.value());
                }
                if (!read.equals(List.of(value))) {
                    throw new IllegalStateException("committed " + value + ", and read " + read);
                }
                c.commitSync();
                transactions.incrementAndGet();
                Thread.sleep(200);
            }
        }
    }

    /** A poll also returns, without records, when it has skipped aborted ones. */
    private static Iterable<ConsumerRecord<String, String>> poll(KafkaConsumer<String, String> c) {
        for (long end = System.nanoTime() + Duration.ofMinutes(1).toNanos(); System.nanoTime() < end;) {
            var records = c.poll(Duration.ofSeconds(1));
            if (!records.isEmpty()) {
                return records;
            }
        }
        return List.of();
    }
}
