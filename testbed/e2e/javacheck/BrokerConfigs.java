import java.io.ByteArrayInputStream;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import kafka.server.KafkaConfig;

/**
 * Reads broker configurations with Kafka's own class. A line has the content of a properties file in hex. The answer is KEY=VALUE for each setting, one a
 * line, in hex, or invalid and the reason.
 */
public final class BrokerConfigs {
    private static final HexFormat HEX = HexFormat.of();

    private BrokerConfigs() {}

    public static void main(String[] args) throws Exception {
        Questions.serveLines(BrokerConfigs::answer);
    }

    private static String answer(String line) {
        try {
            Properties file = new Properties();
            file.load(new ByteArrayInputStream(HEX.parseHex(line)));
            KafkaConfig config = KafkaConfig.fromProps(file);
            Map<String, String> found = new TreeMap<>();
            config.values().forEach((key, value) -> found.put(key, text(value)));
            found.put("inter.broker.listener.name", text(call(call(config, "interBrokerListenerName"), "value")));
            StringBuilder answer = new StringBuilder();
            found.forEach((key, value) -> answer.append(key).append('=').append(value.replace("\n", "\\n")).append('\n'));
            return "ok " + HEX.formatHex(answer.toString().getBytes(StandardCharsets.UTF_8));
        } catch (Exception e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            return "ok invalid: " + String.valueOf(cause).replace('\n', ' ').replace('\r', ' ');
        }
    }

    private static Object call(Object on, String method) {
        try {
            Method m = on.getClass().getMethod(method);
            return m.invoke(on);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static String text(Object value) {
        if (value == null) {
            return "";
        }
        if (value instanceof List<?> list) {
            return String.join(",", list.stream().map(String::valueOf).toList());
        }
        return String.valueOf(value);
    }
}
