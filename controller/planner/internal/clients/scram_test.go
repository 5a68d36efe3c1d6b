package clients

import (
	"encoding/base64"
	"reflect"
	"testing"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestScramErrorsEqualKafkas(t *testing.T) {
	b := api.AlterScram{
		Deletions: []api.ScramDeletion{{User: "", Mechanism: 1}, {User: "strange", Mechanism: 9}, {User: "twice", Mechanism: 1},
			{User: "gone", Mechanism: 2}, {User: "both", Mechanism: 1}},
		Upsertions: []api.ScramUpsertion{
			{User: "few", Mechanism: 1, Iterations: 4095}, {User: "many", Mechanism: 2, Iterations: 16385},
			{User: "least", Mechanism: 1, Iterations: 4096}, {User: "most", Mechanism: 2, Iterations: 16384},
			{User: "twice", Mechanism: 1, Iterations: 4096}, {User: "both", Mechanism: 2, Iterations: 4096},
			{User: "strange", Mechanism: 1, Iterations: 1}, {User: "zero", Mechanism: 0, Iterations: 4096},
		},
	}
	want := map[string]*kernel.Rejection{
		"":        {Code: kerr.UnacceptableCredential, Text: "Username must not be empty"},
		"strange": {Code: kerr.UnacceptableCredential, Text: "Too few iterations"}, // the error of the upsertion takes precedence
		"zero":    {Code: kerr.UnsupportedSaslMechanism, Text: "Unknown SCRAM mechanism"},
		"few":     {Code: kerr.UnacceptableCredential, Text: "Too few iterations"},
		"many":    {Code: kerr.UnacceptableCredential, Text: "Too many iterations"},
		"twice":   {Code: kerr.DuplicateResource, Text: "A user credential cannot be altered twice in the same request"},
	}
	if got := scramRefusals(b); !reflect.DeepEqual(got, want) {
		for user, r := range got {
			t.Errorf("%q: %+v", user, *r)
		}
	}
	if got := scramWrites(b)["both"]; !reflect.DeepEqual(got.Remove, []string{"SCRAM-SHA-256"}) || len(got.Set) != 1 ||
		got.Set["SCRAM-SHA-512"] == "" {
		t.Errorf("both: %+v", got)
	}
	if got := b.Users(); !reflect.DeepEqual(got, []string{"", "strange", "twice", "gone", "both", "few", "many", "least", "most", "zero"}) {
		t.Errorf("users %q", got)
	}
}

// The example of RFC 7677: user "user", password "pencil". The server signature in it was computed with this server key.
func TestScramCredentialOfRFC7677(t *testing.T) {
	bytes := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	u := api.ScramUpsertion{User: "user", Mechanism: 1, Iterations: 4096, Salt: bytes("W22ZaJ0SNY7soEsUEjb6gQ=="),
		Salted: bytes("xKSVEDI6tPlSysH6mUQZOeeOp01r6B3fcJbodRPcYV0=")}
	want := "salt=W22ZaJ0SNY7soEsUEjb6gQ==,stored_key=WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=," +
		"server_key=wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=,iterations=4096"
	if got := credential(scramMechanisms[1].hash, u); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}
