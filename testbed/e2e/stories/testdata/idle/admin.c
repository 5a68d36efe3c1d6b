// One admin client of librdkafka. It creates the topic on each line of its input, and answers with "ok" or with the errors that it has had
// since the last line. The declarations are here, because kcat installs the library without its header.
#include <stdio.h>

void *rd_kafka_conf_new(void);
int rd_kafka_conf_set(void *conf, const char *name, const char *value, char *err, size_t size);
void rd_kafka_conf_set_error_cb(void *conf, void (*callback)(void *client, int code, const char *reason, void *opaque));
void *rd_kafka_new(int type, void *conf, char *err, size_t size);
int rd_kafka_poll(void *client, int timeout_ms);
void *rd_kafka_queue_new(void *client);
void *rd_kafka_queue_poll(void *queue, int timeout_ms);
void *rd_kafka_NewTopic_new(const char *name, int partitions, int factor, char *err, size_t size);
void rd_kafka_CreateTopics(void *client, void **topics, size_t count, const void *options, void *queue);
int rd_kafka_event_error(void *event);
const char *rd_kafka_event_error_string(void *event);
const void *rd_kafka_event_CreateTopics_result(void *event);
const void **rd_kafka_CreateTopics_result_topics(const void *result, size_t *count);
int rd_kafka_topic_result_error(const void *result);

static int errors;

static void report(void *client, int code, const char *reason, void *opaque) {
    errors++;
    printf("error %d: %s; ", code, reason);
}

int main(int argc, char **argv) {
    char err[512], name[256];
    void *conf = rd_kafka_conf_new(), *client;
    rd_kafka_conf_set_error_cb(conf, report);
    if (rd_kafka_conf_set(conf, "bootstrap.servers", argv[1], err, sizeof err) || !(client = rd_kafka_new(0, conf, err, sizeof err))) {
        puts(err);
        return 1;
    }
    void *queue = rd_kafka_queue_new(client);
    while (scanf("%255s", name) == 1) {
        errors = 0;
        void *topic = rd_kafka_NewTopic_new(name, 1, 1, err, sizeof err);
        rd_kafka_CreateTopics(client, &topic, 1, NULL, queue);
        void *event = rd_kafka_queue_poll(queue, -1); // the request has a time-out
        size_t count;
        int code = rd_kafka_event_error(event);
        if (code) {
            report(client, code, rd_kafka_event_error_string(event), NULL);
        } else if ((code = rd_kafka_topic_result_error(
                        rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event), &count)[0]))) {
            report(client, code, name, NULL);
        }
        rd_kafka_poll(client, 0); // calls report
        puts(errors ? "" : "ok");
        fflush(stdout);
    }
    return 0;
}
