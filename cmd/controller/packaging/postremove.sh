#!/bin/sh
# Runs after a deb or rpm package is removed or upgraded.
set -e
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
if [ "$1" = purge ]; then rm -f /etc/baton/baton.properties; fi # postinstall.sh has created it
case "$1" in
remove | purge | 0)
	if [ -d /var/lib/baton ]; then echo 'baton: the journal of the decisions remains in /var/lib/baton, and so do backups'; fi
	;;
esac
