package dev

import (
	"context"
	"slices"
	"strings"

	"baton/internal/phrase"
)

// promptWords has the words of the prompt's own commands, by the word before them.
var promptWords = map[string][]string{
	"": {"add", "cut", "elect", "handback", "handover", "heal", "help", "kill", "load", "pause", "power", "quit", "restart", "show", "shrink",
		"start", "stop", "takeover", "wipe"},
	"power": {"failure"}, "restart": {"all"}, "wipe": {"zookeeper"},
	"add": {"broker"}, "kill": {"baton"}, "start": {"baton"}, "elect": {"preferred", "unclean"},
}

// completions returns the words of the prompt, those that the program completes in a shell, and after a command the topics.
func (w *World) completions(ctx context.Context, before []string, prefix string) []string {
	if len(before) > 0 && isProgram(before[0]) {
		before = before[1:]
	}
	words := slices.Clone(promptWords[strings.Join(before, " ")])
	if len(before) > 0 && words == nil {
		for _, p := range w.history.Partitions() {
			words = append(words, p.ID.Topic)
		}
	}
	if w.runsCommands() {
		var out strings.Builder
		w.o.Controller(ctx, filesIn(w.dir), slices.Concat([]string{"__completeNoDesc"}, before, []string{prefix}), strings.NewReader(""), &out)
		found, _, _ := strings.Cut("\n"+out.String(), "\n:") // a directive for the shell follows
		words = append(words, strings.Split(found, "\n")...)
	}
	return slices.DeleteFunc(words, func(word string) bool {
		return word == "" || word == "run" || word == "dev" || strings.Contains(word, " ")
	})
}

// startingWith returns the words with a prefix, sorted and each once.
func startingWith(prefix string, words []string) []string {
	words = slices.DeleteFunc(slices.Sorted(slices.Values(words)), func(word string) bool { return !strings.HasPrefix(word, prefix) })
	return slices.Compact(words)
}

func someChoices(words []string) string {
	const shown = 50
	return phrase.Some(words, shown, len(words))
}
