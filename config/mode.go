package config

// ModeWarnings returns a warning if controller.mode is not set. The default is released, but an operator who only tries Baton does not
// expect it to become the controller.
func (c *Config) ModeWarnings() []Warning {
	const key = "controller.mode"
	if c.Given(key) {
		return nil
	}
	return []Warning{{Severity: SeverityWarn, Keys: []string{key}, Text: key + " is not set, so it is standby: this Baton becomes the " +
		"controller when the active one stops, even without `baton takeover`. Set observe to only watch, or standby to accept that"}}
}
