import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kafka.security.authorizer.AclAuthorizer;
import kafka.zk.ExtendedAclChangeStore$;
import kafka.zk.LiteralAclChangeStore$;
import kafka.zk.ResourceZNode;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.SecurityUtils;
import org.apache.kafka.security.authorizer.AclEntry;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Answers, line by line, with the decisions of Kafka's AclAuthorizer.
 *
 *   configure ZOOKEEPER ALLOW SUPER    ok: a new authorizer loaded its ACLs; allow.everyone.if.no.acl.found, and super.users in hex
 *   decide STEP...                     ok and a 1 (allowed) or 0 for each query among the steps, which are done in their order:
 *                                      PRINCIPAL/HOST/OPERATION/TYPE/NAME is a query; without NAME it is for any resource;
 *                                      =TYPE/PATTERNTYPE/NAME/DATA replaces ACLs by those of a znode content in hex; a dash is no content
 *   znode TYPE PATTERNTYPE NAME        ok, the path of a pattern's znode, and the content of its change znode in hex
 *
 * Types, pattern types and operations are codes. An answer that does not begin with ok begins with FAIL and the reason.
 */
public final class AclDecisions {
    private static final HexFormat HEX = HexFormat.of();
    private static AclAuthorizer authorizer;

    private AclDecisions() {}

    public static void main(String[] args) throws Exception {
        // Without a configuration, log4j formats the debug message of each decision.
        org.apache.log4j.Logger.getRootLogger().setLevel(org.apache.log4j.Level.OFF);
        Questions.serve(line -> answer(line.split(" ")));
    }

    private static String answer(String[] words) throws Exception {
        StringBuilder result = new StringBuilder();
        switch (words[0]) {
            case "configure":
                configure(words[1], words[2], new String(bytes(words[3]), StandardCharsets.UTF_8));
                break;
            case "decide":
                for (int i = 1; i < words.length; i++) {
                    if (words[i].startsWith("=")) {
                        String[] change = words[i].substring(1).split("/");
                        update(pattern(change, 0), bytes(change[3]));
                    } else {
                        result.append(decide(words[i].split("/", -1)) == AuthorizationResult.ALLOWED ? '1' : '0');
                    }
                }
                break;
            case "znode":
                ResourcePattern p = pattern(words, 1);
                byte[] change = p.patternType() == PatternType.LITERAL
                    ? LiteralAclChangeStore$.MODULE$.createChangeNode(p).bytes()
                    : ExtendedAclChangeStore$.MODULE$.createChangeNode(p).bytes();
                result.append(ResourceZNode.path(p)).append(' ').append(HEX.formatHex(change));
                break;
            default:
                throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return result.toString();
    }

    private static void configure(String zooKeeper, String allowEveryone, String superUsers) {
        if (authorizer != null) {
            authorizer.close();
        }
        authorizer = new AclAuthorizer();
        Map<String, String> configs = new HashMap<>();
        configs.put("zookeeper.connect", zooKeeper);
        configs.put("allow.everyone.if.no.acl.found", allowEveryone);
        configs.put("super.users", superUsers);
        authorizer.configure(configs);
    }

    /** Does what the authorizer does after a change znode, without the time that ZooKeeper takes. */
    private static void update(ResourcePattern pattern, byte[] data) throws Exception {
        Set<AclEntry> entries = AclEntry.fromBytes(data);
        authorizer.updateCache(pattern, new AclAuthorizer.VersionedAcls(CollectionConverters.asScala(entries).toSet(), 1));
    }

    private static AuthorizationResult decide(String[] query) throws Exception {
        Context context = new Context(SecurityUtils.parseKafkaPrincipal(query[0]), InetAddress.getByName(query[1]));
        AclOperation operation = AclOperation.fromCode(Byte.parseByte(query[2]));
        ResourceType type = ResourceType.fromCode(Byte.parseByte(query[3]));
        if (query[4].isEmpty()) {
            return authorizer.authorizeByResourceType(context, operation, type);
        }
        ResourcePattern resource = new ResourcePattern(type, query[4], PatternType.LITERAL);
        return authorizer.authorize(context, List.of(new Action(operation, resource, 1, true, true))).get(0);
    }

    private static ResourcePattern pattern(String[] words, int from) {
        return new ResourcePattern(ResourceType.fromCode(Byte.parseByte(words[from])), words[from + 2],
            PatternType.fromCode(Byte.parseByte(words[from + 1])));
    }

    private static byte[] bytes(String hex) {
        return hex.equals("-") ? new byte[0] : HEX.parseHex(hex);
    }

    private record Context(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        @Override public String listenerName() { return "TEST"; }
        @Override public SecurityProtocol securityProtocol() { return SecurityProtocol.PLAINTEXT; }
        @Override public int requestType() { return 3; }
        @Override public int requestVersion() { return 0; }
        @Override public String clientId() { return "test"; }
        @Override public int correlationId() { return 0; }
    }
}
