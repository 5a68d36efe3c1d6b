import com.sun.security.auth.module.Krb5LoginModule;
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.PrivilegedExceptionAction;
import java.util.Map;
import javax.security.auth.Subject;
import javax.security.sasl.Sasl;
import org.apache.zookeeper.client.ZKClientConfig;

/**
 * Asks a KDC for the ticket of the service kafka on a host, as alice.
 *
 *   HOSTS KRB5CONF KEYTAB kafka HOST        as Kafka's client does
 *   HOSTS KRB5CONF KEYTAB true|false HOST   as ZooKeeper's client does, with this zookeeper.sasl.client.canonicalize.hostname
 *
 * HOSTS is a file that replaces DNS.
 */
public final class Tickets {
    private Tickets() {}

    public static void main(String[] args) throws Exception {
        Questions.serve(line -> {
            String[] words = line.split(" ");
            System.setProperty("jdk.net.hosts.file", words[0]);
            System.setProperty("java.security.krb5.conf", words[1]);
            Subject alice = new Subject();
            Krb5LoginModule module = new Krb5LoginModule();
            module.initialize(alice, null, Map.of(), Map.of("useKeyTab", "true", "keyTab", words[2], "principal", "alice", "doNotPrompt", "true", "refreshKrb5Config", "true"));
            module.login();
            module.commit();
            String host = words[3].equals("kafka") ? InetAddress.getByName(words[4]).getHostName() : zooKeeperHost(words[4], words[3]);
            return Subject.doAs(alice, (PrivilegedExceptionAction<String>) () -> {
                try {
                    Sasl.createSaslClient(new String[] {"GSSAPI"}, null, "kafka", host, null, null).evaluateChallenge(new byte[0]);
                    return "known";
                } catch (javax.security.sasl.SaslException e) {
                    return "unknown";
                }
            });
        });
    }

    private static String zooKeeperHost(String host, String canonicalize) throws Exception {
        ZKClientConfig config = new ZKClientConfig();
        config.setProperty("zookeeper.sasl.client.canonicalize.hostname", canonicalize);
        Method principal = Class.forName("org.apache.zookeeper.SaslServerPrincipal").getDeclaredMethod("getServerPrincipal", InetSocketAddress.class, ZKClientConfig.class);
        principal.setAccessible(true);
        return ((String) principal.invoke(null, new InetSocketAddress(host, 1), config)).split("/")[1];
    }
}
