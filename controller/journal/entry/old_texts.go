package entry

import (
	"strconv"
	"strings"

	"baton/cluster/news"
	"baton/controller/api"
)

// Journals of earlier releases have no About. This file finds it in the sentences that those releases wrote, so it never changes.

func (e *Entry) about() news.About {
	if e.About != nil {
		return *e.About
	}
	a := news.About{ByClient: strings.HasPrefix(e.Who, "a client with id ")}
	begins := func(start string) bool { return strings.HasPrefix(e.Text, start) }
	switch {
	case e.Kind == Decided && strings.HasPrefix(e.Cause, "job "):
		a.What = news.Job
	case e.Kind == Decided:
		return oldBrokerNews(e.Detail)
	case e.Kind == Role && strings.Contains(e.Text, "claimed /controller"):
		a.What = news.Claim
	case strings.Contains(e.Text, ", a job of "), begins("reassign "), begins("delete topics "), begins("drain "), begins("job cancel"):
		a.What = news.Started
	}
	return a
}

func (n *Note) about() news.About {
	if n.About != nil {
		return *n.About
	}
	text := n.Text
	a := news.About{Brokers: oldBroker(text)}
	switch kind := api.NoteKind(n.Kind); {
	case kind == api.NoteBroker && strings.HasPrefix(text, "claimed the controller role"):
		a.What = news.Claim
	case kind == api.NoteBroker:
		return oldBrokerNews(text)
	case kind == api.NoteSuspected:
		a.Cause, _, _ = strings.Cut(text, ". Other in-sync replicas")
		_, a.Evidence, _ = strings.Cut(a.Cause, ": ")
	case kind == api.NoteSuspectReplaced:
		took, rest, _ := strings.Cut(text, " ms after ")
		a.MS, _ = strconv.ParseInt(took, 10, 64)
		a.Brokers = oldBroker(rest)
	case kind == ZooKeeper:
		a.Epoch, _ = strconv.ParseInt(text[strings.LastIndexByte(text, ' ')+1:], 10, 64)
	case kind == api.NoteRefused:
		return oldRejections(text)
	case kind == LeaderLog && strings.Contains(text, "records are lost"):
		a.What = news.Loss
	case kind == api.NoteElections && strings.HasSuffix(text, ", 0 failed"):
		_, rest, _ := strings.Cut(text, "(")
		a.Cause = rest[:max(strings.LastIndex(rest, "): "), 0)]
	case kind == api.NoteElections && !strings.HasSuffix(text, " failed"):
		a.Cause, _, _ = strings.Cut(text, ":")
	case kind == api.NoteTopic && strings.Contains(text, " has "):
		a.What = news.Partitions
	}
	return a
}

// oldBroker returns the broker with which a text begins, if there is one.
func oldBroker(text string) []int32 {
	rest, ok := strings.CutPrefix(text, "broker ")
	id, _, _ := strings.Cut(rest, " ")
	if n, err := strconv.ParseInt(id, 10, 32); ok && err == nil {
		return []int32{int32(n)}
	}
	return nil
}

var oldVerbs = map[string]news.Kind{
	"is offline": news.Offline, "registered": news.Registered, "registered again": news.RegisteredAgain, "is shutting down": news.ShuttingDown,
}

// oldBrokerNews parses texts such as "broker 2 is offline, broker 3 is offline".
func oldBrokerNews(text string) news.About {
	a := news.About{Notes: strings.Split(strings.ReplaceAll(text, ", broker ", "\nbroker "), "\n")}
	for i, part := range a.Notes {
		_, verb, _ := strings.Cut(strings.TrimPrefix(part, "broker "), " ")
		verb, _, _ = strings.Cut(verb, ":") // registered again: broker epoch 5 -> 9
		if i == 0 {
			a.What = oldVerbs[verb]
		} else if a.What != oldVerbs[verb] {
			a.What = ""
		}
		a.Brokers = append(a.Brokers, oldBroker(part)...)
	}
	return a
}

// oldRejections parses a few rejected ISR changes, and the number of the others.
func oldRejections(text string) news.About {
	a := news.About{Error: errorName(text)}
	for _, item := range strings.Split(text, ": rejected ISR ")[1:] {
		_, from, _ := strings.Cut(item, " from ")
		a.Count, a.Brokers = a.Count+1, append(a.Brokers, oldBroker(from)...)
	}
	if i := strings.LastIndex(text, "; and "); i >= 0 {
		more, ok := strings.CutSuffix(text[i+len("; and "):], " more")
		if n, err := strconv.Atoi(more); ok && err == nil {
			a.Count += n
		}
	}
	return a
}

// errorName returns the first name of a Kafka error, such as INELIGIBLE_REPLICA.
func errorName(text string) string {
	for word := range strings.SplitSeq(text, ": ") {
		if strings.Contains(word, "_") && strings.Trim(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == "" {
			return word
		}
	}
	return "unknown reason"
}
