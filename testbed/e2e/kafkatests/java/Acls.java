package baton;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kafka.utils.TestUtils;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.server.authorizer.Authorizer;

/**
 * Waits until Baton knows all ACLs. Tests wait for the brokers' authorizers, which would be the controller's too. Baton reads changes in order, so
 * it knows all others once it knows one more.
 */
final class Acls {
    private static final String TOPIC = "all-acls-are-known";
    private static final AclBinding ALLOWED = describe(AclPermissionType.ALLOW);
    private static final AclBinding DENIED = describe(AclPermissionType.DENY);
    private static final long LIMIT_MS = 30_000;

    private Acls() {}

    private static AclBinding describe(AclPermissionType permission) {
        return new AclBinding(new ResourcePattern(ResourceType.TOPIC, TOPIC, PatternType.LITERAL),
            new AccessControlEntry("User:*", "*", AclOperation.DESCRIBE, permission));
    }

    /** The test may have allowed all topics: only that one is denied is sure to be a change. */
    static void await(Authorizer authorizer, int port) throws IOException {
        authorizer.createAcls(TestUtils.anonymousAuthorizableContext(), List.of(ALLOWED));
        await(port, Errors.UNKNOWN_TOPIC_OR_PARTITION);
        authorizer.createAcls(TestUtils.anonymousAuthorizableContext(), List.of(DENIED));
        await(port, Errors.TOPIC_AUTHORIZATION_FAILED);
        authorizer.deleteAcls(TestUtils.anonymousAuthorizableContext(), List.of(ALLOWED.toFilter(), DENIED.toFilter()));
    }

    private static void await(int port, Errors expected) throws IOException {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(LIMIT_MS);
        try {
            for (Errors answer = ask(port); answer != expected; answer = ask(port)) {
                if (System.nanoTime() > end) {
                    throw new IllegalStateException("Baton answers " + answer + " instead of " + expected + " after a change of ACLs");
                }
                TimeUnit.MILLISECONDS.sleep(1);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while Baton was to read the ACLs", e);
        }
    }

    /** Baton closes the connection instead of denying a request while it is slow to read a change. */
    private static Errors ask(int port) throws IOException {
        try (Socket socket = new Socket("localhost", port)) {
            return ask(socket);
        } catch (EOFException e) {
            return Errors.NETWORK_EXCEPTION;
        }
    }

    private static Errors ask(Socket socket) throws IOException {
        MetadataRequest request = new MetadataRequest.Builder(List.of(TOPIC), false).build((short) 4);
        ByteBuffer frame = request.serializeWithHeader(new RequestHeader(ApiKeys.METADATA, request.version(), "acls", 0));
        DataOutputStream out = new DataOutputStream(socket.getOutputStream());
        out.writeInt(frame.remaining());
        out.write(frame.array(), frame.arrayOffset() + frame.position(), frame.remaining());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        ByteBuffer answer = ByteBuffer.wrap(in.readNBytes(in.readInt()));
        ResponseHeader.parse(answer, ApiKeys.METADATA.responseHeaderVersion(request.version()));
        return ((MetadataResponse) AbstractResponse.parseResponse(ApiKeys.METADATA, answer, request.version())).errors().get(TOPIC);
    }
}
