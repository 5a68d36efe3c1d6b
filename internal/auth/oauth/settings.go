package oauth

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/internal/auth/jaas"
)

// The names of Kafka's settings. The three for the client are those of Kafka 4.1, and take precedence over the options of the login module.
const (
	URLKey     = "sasl.oauthbearer.token.endpoint.url"
	IDKey      = "sasl.oauthbearer.client.credentials.client.id"
	SecretKey  = "sasl.oauthbearer.client.credentials.client.secret"
	ScopeKey   = "sasl.oauthbearer.scope"
	EncodeKey  = "sasl.oauthbearer.header.urlencode"
	SubjectKey = "sasl.oauthbearer.sub.claim.name"
	HandlerKey = "sasl.login.callback.handler.class"
	ModuleKey  = "sasl.jaas.config"
	ConnectKey = "sasl.login.connect.timeout.ms"
	ReadKey    = "sasl.login.read.timeout.ms"
	PauseKey   = "sasl.login.retry.backoff.ms"
	MaxKey     = "sasl.login.retry.backoff.max.ms"
	FactorKey  = "sasl.login.refresh.window.factor"
	JitterKey  = "sasl.login.refresh.window.jitter"
	PeriodKey  = "sasl.login.refresh.min.period.seconds"
	BufferKey  = "sasl.login.refresh.buffer.seconds"
)

// Module is the class of the login module.
const Module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"

const unsecuredHandler = "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"

// kafkasHandlers get a token from URLKey. Kafka 3.4 has moved the class.
var kafkasHandlers = []string{
	"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
	"org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
}

// Settings say where tokens come from: from an endpoint, from a file, or without both from Baton itself. Treat them as read-only.
type Settings struct {
	// Listener is the one whose settings these are. Listeners with the same value share their tokens.
	Listener string
	// Source is the endpoint's URL without the parts that may be secret, or the file. It is empty for the unsecured login.
	Source string
	// TLS has the ssl.* options for the endpoint.
	TLS jaas.Options

	file, clientID string
	secrets        *secrets // fmt prints only the address of a pointer in an unexported field
	encodeHeader   bool
	subjectClaim   string
	lifetime       time.Duration // of an unsecured token

	connectTimeout, readTimeout time.Duration
	firstPause, maxPause        time.Duration
	factor, jitter              float64
	minPeriod, buffer           time.Duration
}

// secrets are the settings that no output may show.
type secrets struct {
	url, clientSecret string
	form              url.Values
	claims            map[string]any // of an unsecured token
	extensions        string         // as in the first message of a login
}

// SettingError says what was expected of a setting. With ModuleKey, it is about the options of the login module.
type SettingError struct{ Key, Expected string }

func (e *SettingError) Error() string { return e.Key + ": expected " + e.Expected }

// Input is what ReadSettings reads.
type Input struct {
	// Value returns a setting, "" if it is not set.
	Value func(key string) string
	// Options are the names of the login module's options, and Option returns the value of one.
	Options []string
	Option  func(name string) string
}

// reader keeps the first error.
type reader struct {
	Input
	err *SettingError
}

func (r *reader) bad(key, expected string) { r.err = cmp.Or(r.err, &SettingError{key, expected}) }

// prefixed returns the options whose names have one of some prefixes, by the rest of their names.
func (r *reader) prefixed(prefixes ...string) map[string]string {
	out := map[string]string{}
	for _, prefix := range prefixes {
		for _, name := range r.Options {
			if rest, ok := strings.CutPrefix(name, prefix); ok && rest != "" {
				out[rest] = r.Option(name)
			}
		}
	}
	return out
}

func (r *reader) number(key string, def, lowest, highest float64) float64 {
	text := r.Value(key)
	if text == "" {
		return def
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= lowest && n <= highest) {
		r.bad(key, fmt.Sprintf("a number from %g to %g", lowest, highest))
	}
	return n
}

// millis reads a time. Kafka allows any value, so one outside of the limits counts as the nearest one, and 0 as the default.
func (r *reader) millis(key string, def uint64, shortest time.Duration) time.Duration {
	const longestMS = 300_000
	n, err := strconv.ParseUint(cmp.Or(r.Value(key), "0"), 10, 64)
	if err != nil {
		r.bad(key, "a number of milliseconds")
	}
	return max(time.Duration(min(cmp.Or(n, def), longestMS))*time.Millisecond, shortest)
}

// ReadSettings reads the settings of Kafka's login handlers, and the options of Strimzi's. The error is nil or a *SettingError.
func ReadSettings(in Input) (*Settings, error) {
	r := &reader{Input: in}
	s := &Settings{secrets: &secrets{},
		connectTimeout: r.millis(ConnectKey, 10_000, time.Millisecond), readTimeout: r.millis(ReadKey, 10_000, time.Millisecond),
		firstPause: r.millis(PauseKey, 100, 10*time.Millisecond), maxPause: r.millis(MaxKey, 10_000, 100*time.Millisecond),
		factor: r.number(FactorKey, 0.8, 0.5, 1), jitter: r.number(JitterKey, 0.05, 0, 0.25),
		minPeriod: time.Duration(r.number(PeriodKey, 60, 0, 900)) * time.Second,
		buffer:    time.Duration(r.number(BufferKey, 300, 0, 3600)) * time.Second}
	handler, source := r.Value(HandlerKey), r.Value(URLKey)
	unsecured := handler == unsecuredHandler || handler == "" && (source == "" || len(r.prefixed("unsecuredLogin")) > 0)
	switch file := r.Option("oauth.access.token.location"); {
	case unsecured:
		r.unsecured(s)
	case source != "":
		r.source(s, URLKey, source)
	case file != "":
		r.source(s, ModuleKey, (&url.URL{Scheme: "file", Path: file}).String())
	case r.Option("oauth.token.endpoint.uri") != "":
		r.source(s, ModuleKey, r.Option("oauth.token.endpoint.uri"))
	case slices.Contains(kafkasHandlers, handler):
		r.bad(URLKey, urlExpected)
	default:
		r.bad(HandlerKey, fmt.Sprintf("Kafka's own handler, because Baton cannot run Java classes; or tell Baton where it gets a token: set %s, "+
			"%s and %s, or set %[1]s=file:/PATH for a file with a token", URLKey, IDKey, SecretKey))
	}
	if r.err != nil {
		return nil, r.err
	}
	return s, nil
}

const urlExpected = "the URL of a token endpoint, https://HOST/PATH, or of a file with a token, file:/PATH"

// source reads the settings for a token endpoint or a file. key is the setting that has the URL.
func (r *reader) source(s *Settings, key, text string) {
	s.subjectClaim = cmp.Or(r.Option("oauth.username.claim"), r.Value(SubjectKey), "sub")
	r.extensions(s, "oauth.sasl.extension.", "extension_")
	u, err := url.Parse(text)
	switch {
	case err == nil && u.Scheme == "file" && (u.Host == "" || u.Host == "localhost") && filepath.IsAbs(u.Path):
		s.Source, s.file = u.Path, u.Path
		return
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		r.bad(key, urlExpected)
		return
	}
	u.User = nil // Kafka ignores it, too
	s.Source, s.secrets.url, s.TLS = ShowURL(text), u.String(), jaas.Options{}
	for name, value := range r.prefixed("oauth.ssl.", "ssl.") {
		s.TLS["ssl."+name] = value
	}
	s.clientID = strings.TrimSpace(cmp.Or(r.Value(IDKey), r.Option("clientId"), r.Option("oauth.client.id")))
	s.secrets.clientSecret = strings.TrimSpace(cmp.Or(r.Value(SecretKey), r.Option("clientSecret"), r.Option("oauth.client.secret")))
	if s.clientID == "" || s.secrets.clientSecret == "" {
		r.bad(ModuleKey, fmt.Sprintf("the options clientId and clientSecret for the token endpoint, or the settings %s and %s", IDKey, SecretKey))
	}
	s.secrets.form = url.Values{"grant_type": {"client_credentials"}}
	if scope := strings.TrimSpace(cmp.Or(r.Value(ScopeKey), r.Option("scope"), r.Option("oauth.scope"))); scope != "" {
		s.secrets.form.Set("scope", scope)
	}
	if audience := r.Option("oauth.audience"); audience != "" {
		s.secrets.form.Set("audience", audience)
	}
	encode := strings.ToLower(r.Value(EncodeKey))
	if s.encodeHeader = encode == "true"; !s.encodeHeader && encode != "false" && encode != "" {
		r.bad(EncodeKey, "true or false")
	}
}

// ShowURL returns a URL without user, password and query, which can be secret. It also takes text that is no valid URL.
func ShowURL(text string) string {
	const hidden = "[hidden]"
	if at := strings.LastIndexByte(text, '@'); at >= 0 && !strings.HasPrefix(text, "file:") {
		scheme := schemePattern.FindString(text)
		if strings.ContainsAny(text[:at], "?#") { // the @ is in the query, or follows a password that has such a character
			return scheme + hidden
		}
		text = scheme + hidden + text[at:]
	}
	if i := strings.IndexAny(text, "?#"); i >= 0 {
		return text[:i+1] + hidden
	}
	return text
}

var (
	schemePattern  = regexp.MustCompile(`^[A-Za-z]+://`)
	extensionName  = regexp.MustCompile(`^[A-Za-z]+$`)
	extensionValue = regexp.MustCompile(`^[\x21-\x7E \t\r\n]+$`)
)

// extensions reads the SASL extensions, which RFC 7628 restricts.
func (r *reader) extensions(s *Settings, prefixes ...string) {
	found := r.prefixed(prefixes...)
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if !extensionName.MatchString(name) || name == "auth" || !extensionValue.MatchString(found[name]) {
			r.bad(ModuleKey, "extensions whose names have only letters and are not auth, and whose values are printable ASCII")
		}
		s.secrets.extensions += name + "=" + found[name] + "\x01"
	}
}

// unsecured reads the options of Kafka's default login, which makes its own tokens without a signature.
func (r *reader) unsecured(s *Settings) {
	s.subjectClaim = cmp.Or(strings.TrimSpace(r.Option("unsecuredLoginPrincipalClaimName")), "sub")
	r.extensions(s, "unsecuredLoginExtension_")
	claims := map[string]any{}
	for name, value := range r.prefixed("unsecuredLoginStringClaim_") {
		claims[name] = value
	}
	for name, value := range r.prefixed("unsecuredLoginNumberClaim_") {
		n, err := strconv.ParseFloat(value, 64)
		if claims[name] = n; err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			r.bad(ModuleKey, "a number in each option unsecuredLoginNumberClaim_NAME")
		}
	}
	for name, value := range r.prefixed("unsecuredLoginListClaim_") {
		list := []string{}
		if len(value) > 1 { // the first character is the delimiter
			list = strings.Split(value[1:], value[:1])
		}
		claims[name] = list
	}
	seconds, err := strconv.ParseInt(cmp.Or(r.Option("unsecuredLoginLifetimeSeconds"), "3600"), 10, 64)
	if errors.Is(err, strconv.ErrSyntax) || seconds < 1 {
		r.bad(ModuleKey, "a number of seconds in the option unsecuredLoginLifetimeSeconds, at least 1")
	}
	if subject, _ := claims[s.subjectClaim].(string); subject == "" {
		r.bad(ModuleKey, fmt.Sprintf("the option unsecuredLoginStringClaim_%s for Kafka's unsecured login; "+
			"for tokens from an endpoint or a file, set %s", s.subjectClaim, URLKey))
	}
	s.secrets.claims, s.lifetime = claims, time.Duration(min(seconds, math.MaxInt32))*time.Second
}

// SendsSecretInClear reports whether others on the network can read the client secret.
func (s *Settings) SendsSecretInClear() bool {
	u, err := url.Parse(s.secrets.url)
	return err == nil && u.Scheme == "http" && u.Hostname() != "localhost" && !strings.HasPrefix(u.Hostname(), "127.") && u.Hostname() != "::1"
}
