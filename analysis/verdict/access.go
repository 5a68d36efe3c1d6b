package verdict

// AccessRisk is a reason why a Baton may admit other clients than the brokers, or give them other rights.
type AccessRisk struct {
	Why, Fix string
	Command  string // what applies the fix, or shows more
}

func (f *Facts) accessRisks() []Cause {
	if len(f.AccessRisks) == 0 {
		return nil
	}
	var details []string
	for _, r := range f.AccessRisks {
		details = append(details, sentence(r.Why))
	}
	first := f.AccessRisks[0]
	return []Cause{{Kind: "access", Impact: Unnoticed, Title: "Clients may have other rights at Baton than at the brokers",
		Details: some(details), Steps: step("Give Baton the same users and rights as the brokers", first.Fix, first.Command)}}
}
