package baton;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.network.ListenerName;

/** Baton's configuration file: a broker's own, with what the broker has from its JVM and from Java classes. */
final class Configuration {
    private static final String PROTOCOL = "inter.broker.protocol.version";
    private static final String LAST_PROTOCOL = "3.9-IV0";
    private static final String PRINCIPAL_BUILDER = "principal.builder.class";
    private static final String PRINCIPAL_MAP = "controller.principal.map";
    private static final List<String[]> CLASSES = read(Path.of(System.getProperty("baton.dir"), "classes.tsv"));

    private Configuration() {}

    private static List<String[]> read(Path file) {
        List<String[]> rows = new ArrayList<>();
        try {
            for (String line : Files.readAllLines(file)) {
                rows.add(line.split("\t"));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return rows;
    }

    /** Only the owner may read the file, as it has passwords. */
    static void write(KafkaConfig config, List<ListenerName> listeners, Path file) throws IOException {
        Properties given = new Properties();
        config.originals().forEach((key, value) -> given.setProperty(key, text(value)));
        // Brokers of tests may speak protocols that were never released with ZooKeeper; to a controller these are like the last one.
        if (given.getProperty(PROTOCOL, "").startsWith("4.")) {
            given.setProperty(PROTOCOL, LAST_PROTOCOL);
        }
        for (String option : List.of("java.security.auth.login.config", "java.security.krb5.conf")) {
            if (System.getProperty(option) != null) {
                given.setProperty(option, System.getProperty(option));
            }
        }
        addClasses(given, listeners);
        // An operator sets this for an authorizer that Baton cannot run. It has no effect on Kafka's own.
        if (!given.getProperty("authorizer.class.name", "").isEmpty()) {
            given.setProperty("controller.authorizer.fallback", "ask.brokers");
        }
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        try (OutputStream out = Files.newOutputStream(file)) {
            given.store(out, "of broker " + config.brokerId());
        }
    }

    private static String text(Object value) {
        if (value instanceof Password) {
            return ((Password) value).value();
        }
        if (value instanceof Collection) {
            return ((Collection<?>) value).stream().map(Configuration::text).collect(Collectors.joining(","));
        }
        return value instanceof Class ? ((Class<?>) value).getName() : String.valueOf(value);
    }

    private static void addClasses(Properties given, List<ListenerName> listeners) {
        List<String> rules = new ArrayList<>();
        Map<String, String> added = new HashMap<>();
        Set<String> replaced = new HashSet<>();
        for (String[] row : CLASSES) {
            if (row[1].equals(PRINCIPAL_MAP)) {
                for (ListenerName listener : listeners) {
                    String builder = given.getProperty(listener.configPrefix() + PRINCIPAL_BUILDER, given.getProperty(PRINCIPAL_BUILDER, ""));
                    int slash = row[2].indexOf('/');
                    String of = row[2].substring(0, slash);
                    if (builder.equals(row[0]) && (of.equals("*") || of.equals(listener.value()))) {
                        rules.add(listener.value() + row[2].substring(slash));
                    }
                }
            } else if (given.containsValue(row[0])) {
                added.put(row[1], row[2]);
                replaced.add(row[0]);
            }
        }
        given.values().removeAll(replaced);
        given.putAll(added);
        if (!rules.isEmpty()) {
            given.setProperty(PRINCIPAL_MAP, String.join(";", rules));
        }
    }
}
