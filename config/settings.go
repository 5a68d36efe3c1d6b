package config

// Setting describes a supported key.
type Setting struct {
	Key, Default, Doc string
	Reload            bool // SIGHUP and `baton config reload` apply a new value
	ClusterWide       bool // the brokers decide
	Permission        bool // of a cluster-wide one: false in Baton's own file counts, too
}

// Settings lists the supported keys, sorted.
func Settings() []Setting {
	out := make([]Setting, len(specs))
	for i, s := range specs {
		out[i] = Setting{Key: s.key, Default: s.def, Doc: s.doc, Reload: s.reload, ClusterWide: s.clusterWide, Permission: s.permission}
	}
	return out
}
