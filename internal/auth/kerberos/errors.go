package kerberos

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"

	"baton/internal/phrase"
)

var (
	// ErrNoKDC means that Baton has no ticket because no KDC has answered. It says nothing about the settings or about the server.
	ErrNoKDC = errors.New("no KDC answers")
	// ErrUnreachable means that brokers and clients certainly cannot log in to Baton.
	ErrUnreachable = errors.New("no ticket for Baton can be used")
	// ErrNoUser means that Baton's rules make no user name of a principal.
	ErrNoUser = errors.New("no rule for the principal")
	// ErrUndecided means that a client may be valid, but Baton cannot check that. A broker could accept it.
	ErrUndecided = errors.New("cannot check the Kerberos ticket")
)

// Error is a failure that an operator can end. It never contains a key or a ticket.
type Error struct {
	Text, Fix string
	Code      int32 // of the KDC's error; 0: it is none
	service   Name  // for which the KDC has refused a ticket
	cause     error
}

func (e *Error) Error() string { return e.Text + "; " + e.Fix }

func (e *Error) Unwrap() error { return e.cause }

// Explain splits an error into what has failed and what ends it. fix is empty if that is not known.
func Explain(err error) (text, fix string) {
	if e, ok := errors.AsType[*Error](err); ok {
		return strings.TrimSuffix(err.Error(), "; "+e.Fix), e.Fix
	}
	return err.Error(), ""
}

// Failure identifies what has failed. It is equal for errors that report the same failure in different contexts.
func Failure(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Text
	}
	if inner := errors.Unwrap(err); inner != nil {
		return Failure(inner)
	}
	return err.Error()
}

func compareErrors(a, b error) int { return strings.Compare(a.Error(), b.Error()) }

// createCommands create a principal and its keytab.
func createCommands(name Name, keytab string) string {
	return "run " + kadmin("addprinc -randkey %s", name) + " and " + kadmin("ktadd -k %s %s", keytab, name)
}

// exportCommand puts the keys of a principal into a keytab.
func exportCommand(name Name, keytab string) string {
	return fmt.Sprintf("copy the current keytab of %s to %s, or run %s, which creates new keys and makes its other keytabs invalid",
		name, keytab, kadmin("ktadd -k %s %s", keytab, name))
}

// kadmin returns a command for a message. In Active Directory, names of principals can have a $.
func kadmin(query string, args ...any) string {
	return "`kadmin -q " + phrase.QuoteWords(fmt.Sprintf(query, args...)) + "`"
}

// refusal explains the error with which a KDC has answered a request for a ticket.
func (r *requester) refusal(e *messages.KRBError, client, service Name) *Error {
	out := &Error{Code: e.ErrorCode, service: service}
	switch e.ErrorCode {
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN:
		out.Text, out.Fix = fmt.Sprintf("the KDC does not know Baton's principal %s", client), "correct the option principal of Krb5LoginModule"
		if r.login.KeyTab != "" {
			out.Fix += ", or " + createCommands(client, r.login.KeyTab)
		}
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		out.Text = fmt.Sprintf("the KDC does not know the service %s", service)
		out.Fix = "compare it with `kadmin -q listprincs`: its host is the server's name in DNS, and its realm is from [domain_realm] or default_realm in " + r.conf.Path
	case errorcode.KDC_ERR_PREAUTH_FAILED, errorcode.KRB_AP_ERR_BAD_INTEGRITY:
		out.Text, out.Fix = fmt.Sprintf("the KDC does not accept the key of %s", client), "run kinit"
		if r.login.KeyTab != "" {
			out.Fix = exportCommand(client, r.login.KeyTab)
		}
	case errorcode.KRB_AP_ERR_SKEW, errorcode.KRB_AP_ERR_TKT_NYV:
		out.Text, out.Fix = fmt.Sprintf("the clocks of the KDC and of this host differ by %s", time.Since(e.STime).Abs().Round(10*time.Second)), "synchronize them with NTP"
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		out.Text = fmt.Sprintf("the KDC has no AES key or session key for %s or %s", client, service)
		out.Fix = "create AES keys with `kadmin -q \"ktadd -e aes256-cts:normal …\"`; in Active Directory, allow AES for the account (msDS-SupportedEncryptionTypes)"
	case errorcode.KDC_ERR_CLIENT_REVOKED, errorcode.KDC_ERR_KEY_EXPIRED, errorcode.KDC_ERR_NAME_EXP:
		out.Text = fmt.Sprintf("%s is locked or has expired at the KDC", client)
		out.Fix = fmt.Sprintf("run `kadmin -q \"modprinc -unlock +allow_tix -expire never -pwexpire never %s\"`", client)
	default:
		out.Text, out.Fix = fmt.Sprintf("the KDC gives %s no ticket for %s: %s %.200q", client, service, errorcode.Lookup(e.ErrorCode), e.EText), "see the KDC's log"
	}
	out.Text += fmt.Sprintf(" (Kerberos error %d)", e.ErrorCode)
	return out
}

// codeOf returns the KDC's error code, 0 for other errors.
func codeOf(err error) int32 {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}
