package baton;

import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;
import org.apache.kafka.common.security.plain.PlainAuthenticateCallback;
import org.apache.kafka.server.authorizer.*;

/** Classes for brokers that stand for those of other makers: only a broker knows their results. */
public final class Plugins {
    /** Verifies PLAIN logins without the users of the login module, as a handler for LDAP does. */
    public static final class Directory implements AuthenticateCallbackHandler {
        public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> modules) {}

        public void handle(Callback[] callbacks) {
            String user = ((NameCallback) callbacks[0]).getDefaultName();
            PlainAuthenticateCallback login = (PlainAuthenticateCallback) callbacks[1];
            login.authenticated(("the password of " + user).equals(new String(login.password())));
        }

        public void close() {}
    }

    /** Makes User:alice of the login ALICE@corp. */
    public static final class ShortNames extends DefaultKafkaPrincipalBuilder {
        public ShortNames() {
            super(null, null);
        }

        @Override
        public KafkaPrincipal build(AuthenticationContext context) {
            return new KafkaPrincipal(KafkaPrincipal.USER_TYPE, super.build(context).getName().split("@")[0].toLowerCase(Locale.ROOT));
        }
    }

    /** Has its rules in itself and not in ZooKeeper, as the authorizers of Ranger and Open Policy Agent have. */
    public static final class Teams implements Authorizer {
        private List<String> superUsers;

        public void configure(Map<String, ?> configs) {
            superUsers = Arrays.asList(String.valueOf(configs.get("super.users")).split(";"));
        }

        private AuthorizationResult decide(KafkaPrincipal principal, AclOperation operation, ResourceType type, String name) {
            boolean allowed = superUsers.contains(principal.toString()) || allows(principal.getName(), operation, type, name);
            return allowed ? AuthorizationResult.ALLOWED : AuthorizationResult.DENIED;
        }

        private static boolean allows(String user, AclOperation operation, ResourceType type, String name) {
            boolean cluster = type == ResourceType.CLUSTER, describe = operation == AclOperation.DESCRIBE;
            switch (user) {
                case "alice":
                    return cluster ? operation == AclOperation.IDEMPOTENT_WRITE : name.startsWith("alice");
                case "bob":
                    return !cluster && (describe || operation == AclOperation.READ);
                case "ops":
                    return describe || cluster && operation == AclOperation.ALTER;
                case "carol":
                    return type == ResourceType.TOPIC && operation == AclOperation.CREATE;
                case "dave":
                    return cluster ? operation == AclOperation.CREATE : describe;
                case "ANONYMOUS":
                    return !cluster && name.startsWith("public");
                default:
                    return false;
            }
        }

        public List<AuthorizationResult> authorize(AuthorizableRequestContext context, List<Action> actions) {
            return actions.stream()
                .map(a -> decide(context.principal(), a.operation(), a.resourcePattern().resourceType(), a.resourcePattern().name()))
                .collect(Collectors.toList());
        }

        public Map<Endpoint, CompletableFuture<Void>> start(AuthorizerServerInfo server) {
            return server.endpoints().stream().collect(Collectors.toMap(e -> e, e -> CompletableFuture.<Void>completedFuture(null)));
        }

        public List<? extends CompletionStage<AclCreateResult>> createAcls(AuthorizableRequestContext context, List<AclBinding> acls) {
            throw new UnsupportedOperationException();
        }

        public List<? extends CompletionStage<AclDeleteResult>> deleteAcls(AuthorizableRequestContext context, List<AclBindingFilter> filters) {
            throw new UnsupportedOperationException();
        }

        public Iterable<AclBinding> acls(AclBindingFilter filter) {
            return Collections.emptyList();
        }

        public void close() {}
    }
}
