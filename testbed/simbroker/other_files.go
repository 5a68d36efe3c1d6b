package simbroker

// Occupy is Disk.Occupy for a broker that runs. It does nothing otherwise.
func (b *Broker) Occupy(dir int, bytes int64) {
	inspect(b, func(p *process) bool {
		p.opts.Disk.Occupy(dir, bytes)
		return true
	})
}
