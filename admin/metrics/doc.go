// Package metrics defines all metrics that a Baton exports.
//
// Metrics of Kafka's controller have the lower-case names that jmx_exporter gives them, so that existing rules and
// dashboards keep working while Baton is the active controller. Like a broker, a Baton that is not active exports 0 for
// them, so their sum over all instances is correct. Some have more names, for rules made for other exporters (exporters.go).
// All other metrics have the prefix baton_.
//
// There are no series per partition or topic, and ForgetBroker removes a broker's series, so the number of series is
// proportional to the number of brokers.
//
// A Set belongs to one process or test: nothing is registered globally. Its methods take only basic types, so that other
// packages can call them through small interfaces of their own without importing this package. They are safe for
// concurrent use.
package metrics
