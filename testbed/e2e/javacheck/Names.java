import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/**
 * Names clients as a broker does.
 *
 *   subjects HEX …       ok and X500Principal.getName() of each subject of a certificate
 *   map RULES/HEX/HEX …  ok and what SslPrincipalMapper makes of the names after the rules; a dash, if Kafka rejects the rules
 *   users RULES/HEX/HEX … the same for KerberosShortNamer, in the realm EXAMPLE.TEST
 *   hosts HEX …          ok and the host of each address, as an authorizer compares it
 *
 * All texts are the hexadecimal digits of UTF-8, after an =, in this order. An exclamation mark is an exception: the login fails.
 */
public final class Names {
    private static final HexFormat HEX = HexFormat.of();

    private Names() {}

    private interface Name {
        String get() throws Exception;
    }

    public static void main(String[] args) throws Exception {
        Questions.serve(line -> {
            String[] words = line.split(" ");
            StringBuilder answer = new StringBuilder();
            for (int i = 1; i < words.length; i++) {
                String word = words[i];
                switch (words[0]) {
                    case "subjects" -> write(answer, () -> new X500Principal(HEX.parseHex(word)).getName());
                    case "hosts" -> write(answer, () -> InetAddress.getByAddress(HEX.parseHex(word)).getHostAddress());
                    case "users" -> users(answer, word.split("/", -1));
                    default -> map(answer, word.split("/", -1));
                }
            }
            return answer.toString();
        });
    }

    private static void map(StringBuilder answer, String[] words) {
        SslPrincipalMapper mapper;
        try {
            mapper = SslPrincipalMapper.fromRules(text(words[0]));
        } catch (RuntimeException | StackOverflowError e) {
            answer.append('-');
            return;
        }
        for (int i = 1; i < words.length; i++) {
            String word = words[i];
            write(answer, () -> mapper.getName(text(word)));
        }
    }

    @SuppressWarnings("unchecked")
    private static void users(StringBuilder answer, String[] words) {
        KerberosShortNamer namer;
        try {
            namer = KerberosShortNamer.fromUnparsedRules("EXAMPLE.TEST", (List<String>) ConfigDef.parseType("rules", text(words[0]), ConfigDef.Type.LIST));
        } catch (RuntimeException e) {
            answer.append('-');
            return;
        }
        for (int i = 1; i < words.length; i++) {
            String word = words[i];
            write(answer, () -> namer.shortName(KerberosName.parse(text(word))));
        }
    }

    private static String text(String hex) {
        return new String(HEX.parseHex(hex), StandardCharsets.UTF_8);
    }

    private static void write(StringBuilder answer, Name name) {
        try {
            String text = HEX.formatHex(name.get().getBytes(StandardCharsets.UTF_8));
            answer.append('=').append(text);
        } catch (Exception | StackOverflowError e) {
            answer.append('!');
        }
    }
}
