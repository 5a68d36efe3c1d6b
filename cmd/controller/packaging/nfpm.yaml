# deb and rpm packages: dist.sh sets the variables.
name: baton
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: net
maintainer: The Baton authors <baton@localhost>
description: |
  Controller for Kafka clusters that use ZooKeeper.
  It runs beside the brokers, and takes and returns the controller role while they work.
license: Apache-2.0
contents:
  - src: ${TREE}/bin/baton
    dst: /usr/bin/baton
    expand: true
  - src: ${TREE}/share/
    dst: /usr/share
    type: tree
    expand: true
  - src: ${TREE}/lib/systemd/system/baton.service
    dst: /usr/lib/systemd/system/baton.service
    expand: true
  - src: ${TREE}/share/doc/baton/baton.properties
    dst: /etc/baton/baton.properties
    type: config|noreplace
    packager: rpm
    expand: true
    file_info:
      mode: 0640
  # Every operator edits the settings. If they were a conffile, dpkg would ask what to do whenever a release changes the template, and an
  # upgrade without a terminal would fail. So postinstall.sh copies the template. Some hosts leave out /usr/share/doc.
  - src: ${TREE}/share/doc/baton/baton.properties
    dst: /usr/lib/baton/baton.properties
    packager: deb
    expand: true
  - dst: /etc/baton
    type: dir
    packager: deb
scripts:
  postinstall: cmd/controller/packaging/postinstall.sh
  preremove: cmd/controller/packaging/preremove.sh
  postremove: cmd/controller/packaging/postremove.sh
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [/usr/sbin/useradd] # in shadow-utils (Red Hat) or shadow (SUSE)
rpm:
  buildhost: baton
