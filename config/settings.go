package config

// Setting describes a supported key.
type Setting struct {
	Key, Default, Doc string
	Reload            bool // SIGHUP and `baton config reload` apply a new value
}

// Settings lists the supported keys, sorted.
func Settings() []Setting {
	out := make([]Setting, len(specs))
	for i, s := range specs {
		out[i] = Setting{Key: s.key, Default: s.def, Doc: s.doc, Reload: s.reload}
	}
	return out
}
