package explain

import "baton/internal/base/phrase"

// Quote makes a name one word of a shell command. Kafka's topics need no quotes, but ZooKeeper accepts any name, and operators paste commands into a
// shell.
func Quote(name string) string { return phrase.Quote(name) }
