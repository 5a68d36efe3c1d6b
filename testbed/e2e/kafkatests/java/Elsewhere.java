package baton;

import com.yammer.metrics.core.Metric;
import com.yammer.metrics.core.MetricName;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import kafka.integration.KafkaServerTestHarness;
import kafka.security.authorizer.AclAuthorizer;
import kafka.server.BaseRequestTest;
import kafka.server.KafkaServer;
import org.apache.kafka.admin.BrokerMetadata;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import scala.collection.immutable.Map$;
import scala.jdk.javaapi.CollectionConverters;

/** What Kafka's tests look at in their own JVM although the controller is elsewhere now. */
public final class Elsewhere {
    private static final String UNCLEAN = "UncleanLeaderElectionsPerSec";

    private Elsewhere() {}

    /**
     * The set-up of many classes waits, in a helper, until each broker knows exactly the brokers of the test. Brokers know Baton besides,
     * because clients have to find it; for this helper alone it is left out. Methods that count nodes themselves see it.
     */
    @SuppressWarnings("unchecked")
    public static Object aliveBrokers(Object brokers) {
        boolean helper = StackWalker.getInstance().walk(frames -> frames.skip(2).findFirst())
            .filter(f -> f.getClassName().startsWith("kafka.utils.TestUtils")
                && f.getMethodName().contains("waitUntilBrokerMetadataIsPropagated")).isPresent();
        return helper ? ((scala.collection.Iterable<BrokerMetadata>) brokers).filterNot(b -> b.id == Attachments.ID) : brokers;
    }

    /** Requests that only the active controller answers. */
    private static final Set<ApiKeys> CONTROLLERS = EnumSet.of(ApiKeys.CREATE_TOPICS, ApiKeys.DELETE_TOPICS, ApiKeys.CREATE_PARTITIONS, ApiKeys.ELECT_LEADERS,
        ApiKeys.ALTER_PARTITION_REASSIGNMENTS, ApiKeys.LIST_PARTITION_REASSIGNMENTS, ApiKeys.CONTROLLED_SHUTDOWN, ApiKeys.ALTER_PARTITION,
        ApiKeys.UPDATE_FEATURES, ApiKeys.ALLOCATE_PRODUCER_IDS, ApiKeys.ALTER_USER_SCRAM_CREDENTIALS);
    private static final ThreadLocal<KafkaServer> FOR_CONTROLLER = new ThreadLocal<>(); // a broker, while a request for the controller is sent
    private static final ThreadLocal<Boolean> WANTED = ThreadLocal.withInitial(() -> false); // the test has asked for the controller's socket

    /**
     * Where a test would send requests for the controller: a broker, as Baton is none of the test's objects. The connection is to Baton then. null
     * if no Baton is running.
     */
    public static Object controllerSocket(Object test) {
        if (Attachments.topicIds() == null) {
            return null;
        }
        WANTED.set(true);
        return ((BaseRequestTest) test).anySocketServer();
    }

    /**
     * Only Baton answers requests for the controller. They go there if the test names the controller, or if it has one broker, which gets all
     * requests because it would be the controller.
     */
    public static void asks(Object test, Object request) {
        boolean controllers = request != null && CONTROLLERS.contains(((AbstractRequest) request).apiKey())
            && (WANTED.get() || ((KafkaServerTestHarness) test).servers().size() == 1);
        FOR_CONTROLLER.set(controllers ? ((KafkaServerTestHarness) test).servers().head() : null);
        WANTED.set(false);
    }

    public static Socket connection(Object listener, Socket socket) {
        KafkaServer broker = FOR_CONTROLLER.get();
        Integer port = broker == null ? null : Attachments.port(((ListenerName) listener).value());
        if (port == null) {
            return socket;
        }
        try {
            socket.close();
            // About any other authorizer, Baton asks a broker.
            if (broker.authorizer().exists(a -> a.getClass() == AclAuthorizer.class)) {
                Acls.await(broker.authorizer().get(), port);
            }
            return new Socket("localhost", port);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The ids of all topics by their names, which a helper looks up in the KafkaController of a broker; null if no Baton is running. */
    public static Object topicIds() {
        Map<String, Uuid> ids = Attachments.topicIds();
        return ids == null ? null : Map$.MODULE$.from(CollectionConverters.asScala(ids));
    }

    public static Object topicNames() {
        Map<String, Uuid> ids = Attachments.topicIds();
        if (ids == null) {
            return null;
        }
        Map<Uuid, String> names = new HashMap<>();
        ids.forEach((name, id) -> names.put(id, name));
        return Map$.MODULE$.from(CollectionConverters.asScala(names));
    }

    /** The meter of unclean elections is the controller's: what Baton's own metric of that name says is added to it. */
    public static long meterCount(Object meter, long count) {
        for (Map.Entry<MetricName, Metric> metric : KafkaYammerMetrics.defaultRegistry().allMetrics().entrySet()) {
            if (metric.getValue() == meter) {
                return metric.getKey().getName().equals(UNCLEAN) ? count + Attachments.uncleanElections() : count;
            }
        }
        return count;
    }
}
