package baton;

import java.lang.instrument.Instrumentation;
import java.net.Socket;
import net.bytebuddy.agent.builder.AgentBuilder;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.implementation.bytecode.assign.Assigner;
import net.bytebuddy.matcher.ElementMatchers;

/**
 * Loaded with -javaagent: tells Attachments when an embedded ZooKeeper starts, when it is about to stop, and when a broker starts, Reaching
 * when somebody asks a broker for its controller, and lets Elsewhere correct two views of Kafka's test helpers. The test classes, and what
 * brokers and ZooKeeper do, stay as they are. This class names none of the classes that it changes: the JVM would load them while they are
 * being changed.
 */
public final class Agent {
    private Agent() {}

    public static void premain(String args, Instrumentation instrumentation) {
        new AgentBuilder.Default()
            .with(AgentBuilder.Listener.StreamWriting.toSystemError().withErrorsOnly())
            .with(AgentBuilder.TypeStrategy.Default.REDEFINE)
            .with(AgentBuilder.InitializationStrategy.NoOp.INSTANCE)
            .type(ElementMatchers.named("kafka.zk.EmbeddedZookeeper"))
            .transform((builder, type, loader, module, domain) -> builder
                .visit(Advice.to(ZooKeeperStarted.class).on(ElementMatchers.isConstructor()))
                .visit(Advice.to(ZooKeeperStops.class).on(ElementMatchers.named("shutdown"))))
            .type(ElementMatchers.named("kafka.server.KafkaServer"))
            .transform((builder, type, loader, module, domain) -> builder
                .visit(Advice.to(BrokerStarts.class).on(ElementMatchers.named("createCurrentControllerIdMetric")))
                .visit(Advice.to(ControllerAsked.class).on(ElementMatchers.named("kafkaController"))))
            .type(ElementMatchers.named("kafka.server.metadata.ZkMetadataCache"))
            .transform((builder, type, loader, module, domain) -> builder
                .visit(Advice.to(AliveBrokers.class).on(ElementMatchers.named("getAliveBrokers"))))
            .type(ElementMatchers.named("kafka.integration.KafkaServerTestHarness"))
            .transform((builder, type, loader, module, domain) -> builder
                .visit(Advice.to(TopicIds.class).on(ElementMatchers.named("getTopicIds")))
                .visit(Advice.to(TopicNames.class).on(ElementMatchers.named("getTopicNames"))))
            .type(ElementMatchers.named("kafka.server.BaseRequestTest"))
            .transform((builder, type, loader, module, domain) -> builder
                .visit(Advice.to(ControllerSocket.class).on(ElementMatchers.named("controllerSocketServer")))
                .visit(Advice.to(Asks.class).on(ElementMatchers.named("connectAndReceive")))
                .visit(Advice.to(Connects.class).on(ElementMatchers.named("connect"))))
            .type(ElementMatchers.named("com.yammer.metrics.core.Meter"))
            .transform((builder, type, loader, module, domain) -> builder
                .visit(Advice.to(MeterCount.class).on(ElementMatchers.named("count"))))
            .installOn(instrumentation);
    }

    static final class ZooKeeperStarted {
        @Advice.OnMethodExit
        static void exit(@Advice.This Object zookeeper) {
            Attachments.zooKeeperStarted(zookeeper);
        }
    }

    static final class ZooKeeperStops {
        @Advice.OnMethodEnter
        static void enter(@Advice.This Object zookeeper) {
            Attachments.zooKeeperStops(zookeeper);
        }
    }

    /**
     * The method that carries this one is called by KafkaServer.startup once the broker has made ZooKeeper's directories and the cluster id,
     * before it registers and before its own controller exists.
     */
    static final class BrokerStarts {
        @Advice.OnMethodEnter
        static void enter(@Advice.This Object broker) {
            Attachments.brokerStarts(broker);
        }
    }

    static final class ControllerAsked {
        @Advice.OnMethodEnter
        static void enter() {
            Reaching.controllerAsked();
        }
    }

    static final class AliveBrokers {
        @Advice.OnMethodExit
        static void exit(@Advice.Return(readOnly = false, typing = Assigner.Typing.DYNAMIC) Object brokers) {
            brokers = Elsewhere.aliveBrokers(brokers);
        }
    }

    static final class TopicIds {
        @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
        static Object enter() {
            return Elsewhere.topicIds();
        }

        @Advice.OnMethodExit
        static void exit(@Advice.Enter Object ids, @Advice.Return(readOnly = false, typing = Assigner.Typing.DYNAMIC) Object returned) {
            returned = ids == null ? returned : ids;
        }
    }

    static final class TopicNames {
        @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
        static Object enter() {
            return Elsewhere.topicNames();
        }

        @Advice.OnMethodExit
        static void exit(@Advice.Enter Object names, @Advice.Return(readOnly = false, typing = Assigner.Typing.DYNAMIC) Object returned) {
            returned = names == null ? returned : names;
        }
    }

    static final class ControllerSocket {
        @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
        static Object enter(@Advice.This Object test) {
            return Elsewhere.controllerSocket(test);
        }

        @Advice.OnMethodExit
        static void exit(@Advice.Enter Object server, @Advice.Return(readOnly = false, typing = Assigner.Typing.DYNAMIC) Object returned) {
            returned = server == null ? returned : server;
        }
    }

    static final class Asks {
        @Advice.OnMethodEnter
        static void enter(@Advice.This Object test, @Advice.Argument(0) Object request) {
            Elsewhere.asks(test, request);
        }

        @Advice.OnMethodExit(onThrowable = Throwable.class)
        static void exit() {
            Elsewhere.asks(null, null);
        }
    }

    static final class Connects {
        @Advice.OnMethodExit
        static void exit(@Advice.Argument(1) Object listener, @Advice.Return(readOnly = false) Socket socket) {
            socket = Elsewhere.connection(listener, socket);
        }
    }

    static final class MeterCount {
        @Advice.OnMethodExit
        static void exit(@Advice.This Object meter, @Advice.Return(readOnly = false) long count) {
            count = Elsewhere.meterCount(meter, count);
        }
    }
}
