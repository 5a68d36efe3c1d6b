import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.DescribeClusterResult;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.admin.UserScramCredentialAlteration;
import org.apache.kafka.clients.admin.UserScramCredentialDeletion;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.utils.Utils;

/**
 * Answers, line by line, what Kafka's own clients make of a cluster: a verb, the bootstrap address, and the verb's
 * arguments. An answer begins with ok, or with FAIL, the exception's class and its message.
 */
public final class Client {
    private Client() {}

    public static void main(String[] args) throws Exception {
        Questions.serveLines(line -> answer(line.trim().split("\\s+")));
    }

    private static String answer(String[] words) {
        try {
            String bootstrap = words[1];
            String[] rest = Arrays.copyOfRange(words, 2, words.length);
            if (words[0].equals("transactions")) {
                return "ok " + Transactions.run(bootstrap, rest[0], rest[1], rest[2]);
            }
            try (Admin admin = Admin.create(config(bootstrap, Map.of("default.api.timeout.ms", "20000", "request.timeout.ms", "10000")))) {
                return "ok " + ask(admin, words[0], rest);
            }
        } catch (Throwable e) {
            Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
            return "FAIL " + (cause.getClass().getSimpleName() + ": " + cause.getMessage()).replaceAll("[\r\n]+", " ");
        }
    }

    /** A client's configuration. The bootstrap address may end in @ and the name of a properties file, which says how to authenticate. */
    static Map<String, Object> config(String bootstrap, Map<String, Object> more) throws IOException {
        int at = bootstrap.indexOf('@');
        Map<String, Object> all = new HashMap<>(more);
        if (at >= 0) {
            Utils.loadProps(bootstrap.substring(at + 1)).forEach((key, value) -> all.put((String) key, value));
        }
        all.put("bootstrap.servers", at < 0 ? bootstrap : bootstrap.substring(0, at));
        return all;
    }

    private static Object ask(Admin admin, String verb, String[] a) throws Exception {
        switch (verb) {
            case "cluster":
                return cluster(admin.describeCluster());
            case "configs":
                return configs(admin, resource(a[0], a[1]));
            case "logDirs":
                return logDirs(admin, a[0]);
            case "reassign":
                admin.alterPartitionReassignments(Map.of(new TopicPartition(a[0], 0), Optional.of(new NewPartitionReassignment(
                    Arrays.stream(a[1].split(",")).map(Integer::valueOf).toList())))).all().get();
                return "";
            case "setScram":
                return alterScram(admin, new UserScramCredentialUpsertion(a[0], new ScramCredentialInfo(
                    ScramMechanism.fromMechanismName(a[1]), Integer.parseInt(a[2])), bytes(a[3]), bytes(a[4])));
            case "dropScram":
                return alterScram(admin, new UserScramCredentialDeletion(a[0], ScramMechanism.fromMechanismName(a[1])));
            case "scrams":
                return admin.describeUserScramCredentials(Arrays.asList(a)).all().get();
            case "updateFeature":
                admin.updateFeatures(Map.of(a[0], new FeatureUpdate(Short.parseShort(a[1]),
                    FeatureUpdate.UpgradeType.valueOf(a[2]))), new UpdateFeaturesOptions()).all().get();
                return "";
            default:
                throw new IllegalArgumentException("unknown verb " + verb);
        }
    }

    private static Object alterScram(Admin admin, UserScramCredentialAlteration alteration) throws Exception {
        admin.alterUserScramCredentials(List.of(alteration)).all().get();
        return "";
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static ConfigResource resource(String kind, String name) {
        return new ConfigResource(ConfigResource.Type.valueOf(kind), name);
    }

    private static String cluster(DescribeClusterResult r) throws Exception {
        Collection<Node> nodes = r.nodes().get();
        Node controller = r.controller().get();
        return "controller=" + controller.id() + "@" + controller.host() + ":" + controller.port() + " nodes="
            + nodes.stream().map(Node::id).sorted().map(String::valueOf).collect(Collectors.joining(","))
            + " cluster=" + r.clusterId().get();
    }

    private static String configs(Admin admin, ConfigResource resource) throws Exception {
        Config config = admin.describeConfigs(List.of(resource)).all().get().get(resource);
        Map<String, String> values = new TreeMap<>();
        config.entries().forEach(e -> values.put(e.name(), e.value()));
        return values.toString();
    }

    /** The ids of the nodes that have a replica of the topic, asking all nodes of the cluster. */
    private static Object logDirs(Admin admin, String topic) throws Exception {
        List<Integer> ids = admin.describeCluster().nodes().get().stream().map(Node::id).collect(Collectors.toList());
        Set<Integer> hosts = new TreeSet<>();
        admin.describeLogDirs(ids).allDescriptions().get().forEach((id, dirs) -> dirs.values().forEach(d -> {
            if (d.replicaInfos().keySet().stream().anyMatch(p -> p.topic().equals(topic))) {
                hosts.add(id);
            }
        }));
        return "asked=" + new TreeSet<>(ids) + " hosts=" + hosts;
    }
}
