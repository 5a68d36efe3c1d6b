package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"baton/cluster/job"
	"baton/internal/jsontext"
	"baton/internal/phrase"
	"baton/internal/plaintext"
)

// These limits apply to each request, also to one that another Baton has passed on. The routes have the limits in bytes.
const (
	maxElements   = 1_000             // in a list that has no limit of its own
	maxPartitions = 200_000           // in a list of losses
	maxReplicas   = 10 * job.MaxSteps // in all lists with the same key
	maxParameters = 10_000            // net/url ignores all parameters of a query that has more
	maxURI        = http.DefaultMaxHeaderBytes
	// discardWait is how long a client may take to send the rest of a body that was refused.
	discardWait = 10 * time.Second
)

var bodyLimits = jsontext.Limits{
	Other: jsontext.Limit{Each: maxElements, Together: 200 * MaxElections},
	ByKey: map[string]jsontext.Limit{
		"steps":          {Each: job.MaxSteps, Together: job.MaxSteps},
		"questions":      {Each: MaxElections, Together: MaxElections},
		"choices":        {Each: MaxElections, Together: MaxElections},
		"brokers":        {Each: MaxDrainedAtOnce, Together: MaxDrainedAtOnce},
		"acceptDataLoss": {Each: maxPartitions, Together: maxPartitions},
		"losses":         {Each: maxPartitions, Together: maxPartitions},
		"before":         {Each: maxElements, Together: maxReplicas},
		"after":          {Each: maxElements, Together: maxReplicas},
		"logDirs":        {Each: maxElements, Together: maxReplicas},
		"online":         {Each: maxElements, Together: maxReplicas},
		"uncompared":     {Each: maxElements, Together: maxReplicas},
		"unmeasured":     {Each: maxElements, Together: maxReplicas},
		"waitsFor":       {Each: maxElements, Together: maxReplicas},
	},
}

func readBody(r io.Reader) (body, error) {
	var b body
	text, err := io.ReadAll(jsontext.Limited(plaintext.NewReader(r), bodyLimits))
	if err == nil && len(bytes.TrimSpace(text)) > 0 {
		err = jsontext.Strict(text, &b)
	}
	if err != nil {
		return b, Usage("invalid request body: %w", err)
	}
	b.Who, b.Why = phrase.Abridge(b.Who), phrase.Abridge(b.Why) // the log and the journal repeat them
	return b, nil
}

// refuseBody responds at once, and then discards the rest of the body. Many clients read no response until they have sent everything, and
// would report a broken connection instead of the reason.
func refuseBody(w http.ResponseWriter, r *http.Request, err error) {
	c := http.NewResponseController(w)
	hasConnection := c.EnableFullDuplex() == nil
	text, _ := json.MarshalIndent(bodyOf(err), "", "  ") // two strings
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(text)+1))
	w.Header().Set("Connection", "close")
	w.WriteHeader(http.StatusBadRequest)
	_, _ = fmt.Fprintf(w, "%s\n", text) // an error means that the client has disconnected
	if hasConnection && c.Flush() == nil && c.SetReadDeadline(time.Now().Add(discardWait)) == nil {
		_, _ = io.Copy(io.Discard, r.Body)
	}
}

// checkURI refuses a path and a query with too many elements, before they are parsed.
func checkURI(uri string) error {
	switch {
	case len(uri) > maxURI:
		return Usage("expected a path and a query of at most %s, found more", phrase.Many(maxURI, "byte"))
	case strings.Count(uri, "&") >= maxParameters:
		return Usage("expected at most %s, found more", phrase.Many(maxParameters, "parameter"))
	case strings.Count(uri, ",")+strings.Count(uri, "%2C")+strings.Count(uri, "%2c") >= maxElements:
		return Usage("expected at most %s, found more", phrase.Many(maxElements, "comma-separated value"))
	}
	return nil
}
