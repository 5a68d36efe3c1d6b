#!/bin/sh
# Puts a recorded session between the markers of a page, session.md unless another is named:
#
#	NO_COLOR=1 make -s run < /dev/null | testbed/dev/testdata/session.sh
#
# It keeps one election for each reason, and drops lines that only say that all is well, and the proposal and the progress of its job, which
# depend on the random placement of the topics. Of the power failure, the rolling restart and the restore, it drops the elections and the
# output of commands, which depend on timing. Run it when the output of `make run` has changed.
set -eu
page=${1:-$(dirname "$0")/session.md}
short=$(mktemp) && new=$(mktemp)
trap 'rm -f "$short" "$new"' EXIT
awk '
	title && /^[0-9][0-9]:/ { scene = /  (The power fails|A rolling restart|ZooKeeper loses)/ }
	{ title = /^$/; gsub(/\/[^ ]*baton-demo-[0-9]+/, "/tmp/demo") }
	scene && (/^[0-9:.]+    [a-z]+-[0-9]/ || !/^[0-9][0-9]:|^Done: /) { next }
	/  A broker stays dead/ { repair = 1 }
	/leader [0-9]+, ISR|no leader, ISR/ {
		reason = $0; sub(/.*leader epoch [0-9]+: /, "", reason); gsub(/[0-9]+/, "N", reason)
		if (seen[reason]++ || repair) next
	}
	/  baton (balance|repair) / { print; print "  (the loads of the brokers before and after, the steps, and what they cost)"; proposal = 1; next }
	proposal && !/^[0-9][0-9]:[0-9][0-9]\./ { next }
	{ proposal = 0 }
	/  job: |^Job .* has started/ { next }
	/^$| is registered$| is not registered any more| records acknowledged | restarting | in sync again; preferred|a producer writes| has stopped;|web page of| claims .controller|ZooKeeper: |by the controller:|partition states written| is the active controller after/ { next }
	{ print; last = $0 }
	END { if (last !~ /  finished in /) { print "session.sh: the session has failed" > "/dev/stderr"; exit 1 } }
' > "$short"
awk -v file="$short" '
	/^<!-- session -->$/ { print; print "```"; while ((getline line < file) > 0) print line; print "```"; skip = 1; next }
	/^<!-- end of session -->$/ { skip = 0; found = 1 }
	!skip { print }
	END { if (!found) { print "session.sh: no markers in the page" > "/dev/stderr"; exit 1 } }
' "$page" > "$new"
cat "$new" > "$page"
