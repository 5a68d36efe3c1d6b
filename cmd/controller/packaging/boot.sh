#!/bin/bash
# Boots the Debian in $BATON_ROOT, which has the package, with systemd, before its host is ready. The address and the disk of Baton are
# missing, ZooKeeper's name is unknown, and by the host's clock, the certificate is not valid yet. Baton has to lead after the last of them is right.
# The host is in namespaces of its own. It needs root, and uses the cgroups of the machine.
set -euo pipefail
cd "$(dirname "$0")"
root=${BATON_ROOT:?}
CGO_ENABLED=0 ${GO:-go} test -c -vet=off -o "$root/usr/local/bin/cluster" .
cat > "$root/etc/systemd/system/cluster.service" <<'END'
[Unit]
Before=baton.service
[Service]
Environment=BATON_TIER=release BATON_SERVE=/disk HOME=/tmp
ExecStart=/usr/local/bin/cluster -test.run ^TestServeCluster$ -test.timeout 10m
[Install]
WantedBy=multi-user.target
END
cat > "$root/etc/systemd/system/late.service" <<'END'
[Service]
Type=oneshot
ExecStart=/usr/local/bin/late
[Install]
WantedBy=multi-user.target
END
cat > "$root/usr/local/bin/late" <<'END'
#!/bin/bash
# Each step waits until Baton has said what it waits for.
said() { until journalctl -u baton --no-pager | grep -q "$1"; do sleep 0.2; done; echo "Baton waited for: $1" >> /result; }
exec 2>> /result
said 'no such file'; mount --bind /disk /etc/kafka
said 'cannot assign requested address'; ip address add 10.9.9.9/32 dev lo
said 'zk.example'; echo '127.0.0.1 zk.example' >> /etc/hosts
said 'not valid before'
until baton status 2> /dev/null | grep -q '^This instance:.*, active,'; do sleep 0.5; done
baton status | head -5 >> /result
systemctl show baton --property NRestarts,ActiveState >> /result
echo booted >> /result
END
chmod 755 "$root/usr/local/bin/late"
mkdir -p "$root/disk" "$root/etc/kafka"
rm -f "$root/result" "$root/etc/kafka/"*
cat > "$root/etc/baton/baton.properties" <<'END'
broker.config=/etc/kafka/server.properties
node.id=2000001
listeners=PLAINTEXT://10.9.9.9:9290
controller.mode=active
admin.listener=10.9.9.9:9190
admin.security.protocol=SSL
admin.socket=/run/baton/admin.sock
journal.dir=/var/lib/baton/journal
END
for unit in cluster late baton; do ln -sf "$(cd "$root" && ls {etc,usr/lib}/systemd/system/$unit.service 2> /dev/null | head -1 | sed 's|^|/|')" "$root/etc/systemd/system/multi-user.target.wants/$unit.service"; done
unshare --mount --uts --ipc --net --pid --fork --kill-child bash -euc '
	root=$1
	mount --make-rprivate /
	mount --bind "$root" "$root"
	mount --make-rshared "$root" # as on a host, so that services see what is mounted later
	mount -t proc proc "$root/proc"
	mount -t tmpfs tmpfs "$root/run"
	mount -t tmpfs tmpfs "$root/tmp"
	mount --rbind /sys "$root/sys"
	ip link set lo up
	exec chroot "$root" env -i container=test PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --system --unit=multi-user.target > "$root/systemd.log" 2>&1' boot "$root" &
host=$!
trap 'kill -9 $host 2> /dev/null || true; wait $host 2> /dev/null || true' EXIT
for _ in $(seq 600); do
	grep -q '^booted$' "$root/result" 2> /dev/null && { cat "$root/result"; exit; }
	kill -0 $host 2> /dev/null || break
	sleep 0.5
done
echo 'Baton does not lead after the boot:'
cat "$root/result" "$root/systemd.log" || true
chroot "$root" journalctl -u baton --no-pager -n 50 || true
exit 1
