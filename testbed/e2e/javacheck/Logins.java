import java.io.ByteArrayInputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.CallbackHandler;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import javax.security.sasl.Sasl;
import javax.security.sasl.SaslClient;
import javax.security.sasl.SaslException;
import javax.security.sasl.SaslServer;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.security.plain.PlainAuthenticateCallback;
import org.apache.kafka.common.security.plain.internals.PlainSaslServer;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.scram.ScramCredentialCallback;
import org.apache.kafka.common.security.scram.ScramExtensionsCallback;
import org.apache.kafka.common.security.scram.internals.ScramCredentialUtils;
import org.apache.kafka.common.security.scram.internals.ScramFormatter;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.scram.internals.ScramSaslClient;
import org.apache.kafka.common.security.scram.internals.ScramSaslServer;

/**
 * Logs in with Kafka's own classes.
 *
 *   credential MECHANISM PASSWORD      ok and the credentials as /config/users has them
 *   server MECHANISM USER PASSWORD     a broker that has this user, or all users with SCRAM if it is *; ok
 *   client MECHANISM USER PASSWORD     a client; ok and its first message
 *   toserver MESSAGE, toclient MESSAGE ok, true if the login is complete or false, and the answer
 *   hosts CERTIFICATE/HOST/HOST …      ok and a 1 for each host that Java's TLS accepts, a 0 for the others
 *
 * Names, passwords and messages are hexadecimal, after an =. After FAIL follows the text that the client gets from a broker.
 */
public final class Logins {
    private static final HexFormat HEX = HexFormat.of();
    /** What a broker sends after other exceptions. */
    private static final String UNEXPLAINED = "Authentication failed during authentication due to invalid credentials";
    private static final Map<String, ScramCredential> CREDENTIALS = new HashMap<>(); // they take thousands of hashes
    private static SaslServer server;
    private static SaslClient client;

    private Logins() {}

    public static void main(String[] args) throws Exception {
        Questions.serveLines(line -> {
            try {
                return "ok " + answer(line.split(" "));
            } catch (SaslAuthenticationException e) {
                return "FAIL " + e.getMessage();
            } catch (SaslException e) {
                return "FAIL " + UNEXPLAINED;
            }
        });
    }

    private static String answer(String[] words) throws Exception {
        switch (words[0]) {
            case "credential":
                return ScramCredentialUtils.credentialToString(credential(words[1], text(words[2])));
            case "server":
                server = newServer(words[1], text(words[2]), text(words[3]));
                return "";
            case "client":
                client = newClient(words[1], text(words[2]), text(words[3]));
                return "=" + HEX.formatHex(client.evaluateChallenge(new byte[0]));
            case "toserver":
                byte[] answer = server.evaluateResponse(bytes(words[1]));
                return server.isComplete() + " =" + HEX.formatHex(answer);
            case "toclient":
                byte[] next = client.evaluateChallenge(bytes(words[1]));
                return client.isComplete() + " =" + (next == null ? "" : HEX.formatHex(next));
            default:
                StringBuilder accepted = new StringBuilder();
                for (int i = 1; i < words.length; i++) {
                    verify(accepted, words[i].split("/"));
                }
                return accepted.toString();
        }
    }

    private static byte[] bytes(String word) {
        return HEX.parseHex(word.substring(1));
    }

    private static String text(String word) {
        return new String(bytes(word), StandardCharsets.UTF_8);
    }

    private static ScramCredential credential(String mechanism, String password) throws Exception {
        String key = mechanism + password;
        if (!CREDENTIALS.containsKey(key)) {
            CREDENTIALS.put(key, new ScramFormatter(ScramMechanism.forMechanismName(mechanism)).generateCredential(password, 4096));
        }
        return CREDENTIALS.get(key);
    }

    private static SaslServer newServer(String mechanism, String user, String password) throws Exception {
        if (mechanism.equals("PLAIN")) {
            return new PlainSaslServer(callbacks -> {
                String name = null;
                for (Callback c : callbacks) {
                    if (c instanceof NameCallback) {
                        name = ((NameCallback) c).getDefaultName();
                    } else {
                        PlainAuthenticateCallback login = (PlainAuthenticateCallback) c;
                        login.authenticated(user.equals(name) && password.equals(new String(login.password())));
                    }
                }
            });
        }
        ScramCredential credential = credential(mechanism, password);
        return new ScramSaslServer(ScramMechanism.forMechanismName(mechanism), Map.of(), callbacks -> {
            String name = null;
            for (Callback c : callbacks) {
                if (c instanceof NameCallback) {
                    name = ((NameCallback) c).getDefaultName();
                } else if (user.equals(name) || user.equals("*")) {
                    ((ScramCredentialCallback) c).scramCredential(credential);
                }
            }
        });
    }

    private static SaslClient newClient(String mechanism, String user, String password) throws Exception {
        CallbackHandler handler = callbacks -> {
            for (Callback c : callbacks) {
                if (c instanceof NameCallback) {
                    ((NameCallback) c).setName(user);
                } else if (c instanceof PasswordCallback) {
                    ((PasswordCallback) c).setPassword(password.toCharArray());
                } else if (c instanceof ScramExtensionsCallback) {
                    ((ScramExtensionsCallback) c).extensions(Map.of());
                }
            }
        };
        if (mechanism.equals("PLAIN")) {
            return Sasl.createSaslClient(new String[] {mechanism}, null, "kafka", "localhost", Map.of(), handler);
        }
        return new ScramSaslClient(ScramMechanism.forMechanismName(mechanism), handler);
    }

    /** HostnameChecker is what the trust managers of Java use for the endpoint identification algorithm HTTPS. */
    private static void verify(StringBuilder accepted, String[] words) throws Exception {
        Class<?> type = Class.forName("sun.security.util.HostnameChecker");
        Object checker = type.getMethod("getInstance", byte.class).invoke(null, (byte) 1);
        Method match = type.getMethod("match", String.class, X509Certificate.class);
        X509Certificate certificate;
        try {
            certificate = (X509Certificate) CertificateFactory.getInstance("X.509")
                .generateCertificate(new ByteArrayInputStream(HEX.parseHex(words[0])));
        } catch (CertificateException e) {
            accepted.append("0".repeat(words.length - 1));
            return;
        }
        for (int i = 1; i < words.length; i++) {
            try {
                match.invoke(checker, text(words[i]), certificate);
                accepted.append('1');
            } catch (InvocationTargetException e) {
                accepted.append('0');
            }
        }
    }
}
